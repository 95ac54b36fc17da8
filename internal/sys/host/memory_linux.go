package host

import "golang.org/x/sys/unix"

// Memory returns the machine's total and free memory, in bytes. Memory that only caches files counts as free. ok is false if the
// kernel does not report the free memory.
func Memory() (total, free uint64, ok bool) {
	text, _ := Read("/proc/meminfo")
	total, known := field(text, "MemTotal:")
	total <<= 10
	if info := (unix.Sysinfo_t{}); !known && unix.Sysinfo(&info) == nil {
		total = uint64(info.Totalram) * uint64(info.Unit)
	}
	free, ok = field(text, "MemAvailable:")
	return total, free << 10, ok
}
