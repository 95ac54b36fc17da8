package nodefiles

import (
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A PostgreSQL server that is killed leaves a System V segment and some files in /dev/shm, for its next start on the same
// data directory to remove. If that directory is deleted instead, they stay until the machine reboots.
//
// This file follows the server's own records: postmaster.pid names the segment (pidfile.h), the segment names a control file
// (PGShmemHeader in pg_shmem.h), and that lists the other files (dsm_control_header in dsm.c).

const (
	segmentMagic = 679834894
	controlMagic = 0x9a503d32

	wordSize = int(unsafe.Sizeof(uintptr(0)))
	// controlOffset is where a segment has the handle of its control file: after the magic number, a process ID and two sizes.
	controlOffset = 8 + 2*wordSize
	// itemsOffset is where a control file's items begin: after the magic number, their count and their maximum count, aligned.
	itemsOffset = 8 + wordSize

	detachTimeout = time.Second // for processes that have just been killed
	maxRecord     = 16 << 20    // bytes that are read of a file
)

// FreePostgresMemory removes the shared memory of the dead servers whose data is below root. root must be in the
// directory of the run that started them. It does nothing where a record is missing, or does not match.
func FreePostgresMemory(root string) {
	run := runOf(root)
	if run == "" || !hasKeyedSegments() {
		return
	}
	filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "postmaster.pid" {
			if id, owner, ok := abandonedSegment(path, run); ok {
				freeSegment(id, owner)
			}
		}
		return nil
	})
}

// runOf returns the ID of the innermost run whose directory contains path, or "".
func runOf(path string) string {
	for _, name := range slices.Backward(strings.Split(path, "/")) {
		if id, ok := strings.CutPrefix(name, RunPrefix); ok && IsRunID(id) {
			return id
		}
	}
	return ""
}

// hasKeyedSegments reports whether there may be any System V segment with a key. Most machines have none, which saves a walk.
func hasKeyedSegments() bool {
	table, err := os.ReadFile("/proc/sysvipc/shm")
	for row := range strings.Lines(string(table)) {
		if key, _, _ := strings.Cut(strings.TrimSpace(row), " "); key != "key" && key != "0" {
			return true
		}
	}
	return err != nil
}

// abandonedSegment returns the segment that a postmaster.pid names, and its creator's user ID. It reports false unless the
// server ran in the run's directory, the kernel has the same key and creator for the segment, and no process has it attached.
func abandonedSegment(pidFile, run string) (id int, owner uint32, ok bool) {
	const pidLine, dirLine, segmentLine = 0, 1, 6
	text, _, ok := readRecord(pidFile)
	lines := strings.Split(string(text), "\n")
	if !ok || len(lines) <= segmentLine || runOf(lines[dirLine]) != run { // a test may have copied another server's directory
		return 0, 0, false
	}
	var key uint64
	pid, err := strconv.Atoi(strings.TrimPrefix(lines[pidLine], "-")) // it is negative during initdb
	if _, scanErr := fmt.Sscan(lines[segmentLine], &key, &id); err != nil || scanErr != nil {
		return 0, 0, false
	}
	for end := time.Now().Add(detachTimeout); ; time.Sleep(10 * time.Millisecond) {
		var s unix.SysvShmDesc
		if _, err := unix.SysvShmCtl(id, unix.IPC_STAT, &s); err != nil || s.Perm.Key != int32(key) || int(s.Cpid) != pid {
			return 0, 0, false
		}
		if s.Nattch == 0 || time.Now().After(end) {
			return id, s.Perm.Cuid, s.Nattch == 0
		}
	}
}

// freeSegment removes a segment, and the files of its owner that it leads to.
func freeSegment(id int, owner uint32) {
	header, err := unix.SysvShmAttach(id, 0, unix.SHM_RDONLY)
	if err != nil {
		return
	}
	defer unix.SysvShmDetach(header)
	if uint32At(header, 0) == segmentMagic {
		for _, name := range dynamicFiles(uint32At(header, controlOffset), owner) {
			if info, err := os.Lstat(name); err == nil && ownerOf(info) == owner {
				os.Remove(name)
			}
		}
	}
	unix.SysvShmCtl(id, unix.IPC_RMID, nil)
}

// dynamicFiles returns the files that a control file lists, followed by that file itself.
func dynamicFiles(handle, owner uint32) (names []string) {
	control, uid, ok := readRecord(dynamicFile(handle))
	count, capacity := uint32At(control, 4), uint32At(control, 8)
	if !ok || uid != owner || uint32At(control, 0) != controlMagic || count > capacity || capacity > maxRecord {
		return nil
	}
	for i := range int(count) {
		// An item's size depends on the release, but each begins with a handle and a reference count.
		at := itemsOffset + i*(max(len(control)-itemsOffset, 0)/int(capacity))
		if uint32At(control, at+4) > 0 {
			names = append(names, dynamicFile(uint32At(control, at)))
		}
	}
	return append(names, dynamicFile(handle))
}

func dynamicFile(handle uint32) string { return fmt.Sprintf("/dev/shm/PostgreSQL.%d", handle) }

// readRecord returns the contents of a regular file, and its owner's user ID.
func readRecord(name string) (data []byte, owner uint32, ok bool) {
	f, err := os.OpenFile(name, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, 0, false
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil, 0, false
	}
	data, err = io.ReadAll(io.LimitReader(f, maxRecord))
	return data, ownerOf(info), err == nil
}

func ownerOf(info fs.FileInfo) uint32 { return info.Sys().(*syscall.Stat_t).Uid }

// uint32At returns the number at a byte offset, or 0 if b is too short.
func uint32At(b []byte, offset int) uint32 {
	if len(b) < offset+4 {
		return 0
	}
	return binary.NativeEndian.Uint32(b[offset:])
}
