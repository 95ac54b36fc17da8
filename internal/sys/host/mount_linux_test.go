package host

import (
	"slices"
	"testing"
)

func TestMounts(t *testing.T) {
	if all, err := Mounts(); err != nil || !slices.ContainsFunc(all, func(m Mount) bool { return m.Point == "/proc" && m.FS == "proc" }) {
		t.Errorf("/proc is not among %+v (%v)", all, err)
	}
	elsewhere(t, map[string]string{"proc/self/mountinfo": `36 35 98:0 /a /b\040c rw,noatime shared:1 - ext3 /dev/root rw,errors=continue
cut off
37 35 98:0 / /d rw - tmpfs none ro
`})
	want := []Mount{{"/a", "/b c", "ext3", "rw,errors=continue"}, {"/", "/d", "tmpfs", "ro"}}
	if all, err := Mounts(); err != nil || !slices.Equal(all, want) {
		t.Errorf("%+v, %v; want %+v", all, err, want)
	}
}
