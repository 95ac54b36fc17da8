package explore

import "sync"

// A fileDraw weighs the file patterns of a search's steps. Each is as likely as any other, however rarely
// it is written, except for those that steps have only waited for in vain: stores have many files that they
// write once, at their start. It is safe for concurrent use. A nil fileDraw learns nothing.
type fileDraw struct {
	mu     sync.Mutex
	misses map[string]int // by pattern; negative once it has had a hit
}

// maxPatterns bounds the memory of a search whose patterns never recur.
const maxPatterns = 1000

// weight returns how likely a pattern is to be drawn, from 1 down.
func (f *fileDraw) weight(pattern string) float64 {
	if f == nil {
		return 1
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return 1 / float64(1+max(f.misses[pattern], 0))
}

// learn notes whether a step has hit a file of its pattern.
func (f *fileDraw) learn(pattern string, hit bool) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.misses == nil || len(f.misses) >= maxPatterns {
		f.misses = make(map[string]int)
	}
	if hit {
		f.misses[pattern] = -1
	} else if f.misses[pattern] >= 0 {
		f.misses[pattern]++
	}
}
