package races

import "sync"

// lockOrder makes two transfers in opposite directions, each of which locks its source first.
func lockOrder(fixed bool) error {
	var accounts [2]struct {
		sync.Mutex
		balance int
	}
	transfer := func(from, to int) {
		first, second := from, to
		if fixed && first > second {
			first, second = second, first
		}
		accounts[first].Lock()
		defer accounts[first].Unlock()
		accounts[second].Lock()
		defer accounts[second].Unlock()
		accounts[from].balance--
		accounts[to].balance++
	}
	return concurrently(func() { transfer(0, 1) }, func() { transfer(1, 0) })
}

// recursiveReadLock calls a getter under the read lock. A writer that arrives in between blocks the getter.
func recursiveReadLock(fixed bool) error {
	var mu sync.RWMutex
	var members []string
	var snapshot []string
	count := func() int {
		mu.RLock()
		defer mu.RUnlock()
		return len(members)
	}
	list := func() {
		mu.RLock()
		defer mu.RUnlock()
		if fixed {
			snapshot = make([]string, len(members))
		} else {
			snapshot = make([]string, count())
		}
		copy(snapshot, members)
	}
	join := func() {
		mu.Lock()
		defer mu.Unlock()
		members = append(members, "new")
	}
	return concurrently(list, join)
}

// sendUnderLock publishes under a lock, to a subscriber that has stopped receiving and needs the lock to unsubscribe.
func sendUnderLock(fixed bool) error {
	var mu sync.Mutex
	subscribed := true
	events := make(chan string)
	gone := make(chan struct{})
	publish := func() {
		mu.Lock()
		wanted := subscribed
		if fixed {
			mu.Unlock()
		} else {
			defer mu.Unlock()
		}
		if wanted {
			select {
			case events <- "changed":
			case <-gone:
			}
		}
	}
	drainAndUnsubscribe := func() {
		select {
		case <-events:
		default:
		}
		mu.Lock()
		defer mu.Unlock()
		subscribed = false
		close(gone)
	}
	return concurrently(publish, drainAndUnsubscribe)
}

// lostSignal releases the lock between checking a condition and waiting for it.
func lostSignal(fixed bool) error {
	var mu sync.Mutex
	changed := sync.NewCond(&mu)
	ready := false
	isReady := func() bool {
		mu.Lock()
		defer mu.Unlock()
		return ready
	}
	await := func() {
		for !isReady() {
			mu.Lock()
			if !fixed || !ready {
				changed.Wait()
			}
			mu.Unlock()
		}
	}
	announce := func() {
		mu.Lock()
		defer mu.Unlock()
		ready = true
		changed.Broadcast()
	}
	return concurrently(await, announce)
}

// waitWithoutLoop assumes that the queue has an item after Wait, although another consumer may have taken it.
func waitWithoutLoop(fixed bool) error {
	var mu sync.Mutex
	notEmpty := sync.NewCond(&mu)
	var queue []int
	consume := func() {
		mu.Lock()
		defer mu.Unlock()
		if fixed {
			for len(queue) == 0 {
				notEmpty.Wait()
			}
		} else if len(queue) == 0 {
			notEmpty.Wait()
		}
		queue = queue[1:]
	}
	produce := func() {
		for item := range 2 {
			mu.Lock()
			queue = append(queue, item)
			notEmpty.Signal()
			mu.Unlock()
		}
	}
	return concurrently(consume, consume, produce)
}
