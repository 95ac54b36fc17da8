package host

import "strings"

// A Mount is a file system that this process sees.
type Mount struct {
	Root  string // what part of the file system is mounted
	Point string // where it is mounted
	FS    string // its type
	Super string // the options of the file system: "rw,memory"
}

// Mounts returns all mounts, in the order of /proc/self/mountinfo. Of several mounts on the same point, the last one hides the
// others.
func Mounts() (all []Mount, err error) { return mounts("") }

// mounts returns the mounts whose file system type begins with fs.
func mounts(fs string) (all []Mount, err error) {
	text, err := Read("/proc/self/mountinfo")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(text) {
		if !strings.Contains(line, " - "+fs) {
			continue
		}
		// 36 35 98:0 /root /point rw,noatime optional… - ext3 /dev/root rw
		before, after, ok := strings.Cut(line, " - ")
		f, g := strings.Fields(before), strings.Fields(after)
		if ok && len(f) > 5 && len(g) > 2 {
			all = append(all, Mount{unescape(f[3]), unescape(f[4]), g[0], g[2]})
		}
	}
	return all, nil
}

// unescape decodes the kernel's octal escapes, such as \040 for a space.
func unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	return strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace(s)
}
