package passfd

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

const (
	maxMessage     = 64 << 20 // bytes: an environment can be large
	maxDescriptors = 64
)

// Send sends a message, with descriptors.
func Send(fd int, message any, descriptors ...int) error {
	body, err := json.Marshal(message)
	if err != nil {
		return err
	}
	if len(descriptors) > maxDescriptors {
		return fmt.Errorf("%d descriptors are too many", len(descriptors))
	}
	var oob []byte
	if len(descriptors) > 0 {
		oob = unix.UnixRights(descriptors...)
	}
	b := append(binary.NativeEndian.AppendUint32(nil, uint32(len(body))), body...)
	for len(b) > 0 {
		n, err := unix.SendmsgN(fd, b, oob, nil, unix.MSG_NOSIGNAL)
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			return os.NewSyscallError("sendmsg", err)
		}
		b, oob = b[n:], nil
	}
	return nil
}

// ErrLost is of a message that has come, but for descriptors: the kernel drops
// what the limit has no room for.
var ErrLost = fmt.Errorf("descriptors of a message were lost: %w", unix.EMFILE)

// Receive is the other end of Send, for a new or zeroed message. It returns io.EOF when nobody is there to
// send any more, and ErrLost when the next message can still be received.
func Receive(fd int, message any) (descriptors []int, err error) {
	defer func() {
		if err != nil {
			CloseAll(descriptors)
			descriptors = nil
		}
	}()
	head := make([]byte, 4)
	oob := make([]byte, unix.CmsgSpace(4*maxDescriptors))
	lost := false
	for done := 0; done < len(head); {
		n, oobn, flags, _, err := unix.Recvmsg(fd, head[done:], oob, unix.MSG_CMSG_CLOEXEC)
		switch {
		case err == unix.EINTR:
			continue
		case err != nil:
			return descriptors, os.NewSyscallError("recvmsg", err)
		case n == 0:
			return descriptors, io.EOF
		}
		done += n
		lost = lost || flags&unix.MSG_CTRUNC != 0
		if oobn == 0 {
			continue
		}
		controls, err := unix.ParseSocketControlMessage(oob[:oobn])
		if err != nil {
			return descriptors, err
		}
		for i := range controls {
			if fds, err := unix.ParseUnixRights(&controls[i]); err == nil {
				descriptors = append(descriptors, fds...)
			}
		}
	}
	size := binary.NativeEndian.Uint32(head)
	if size > maxMessage {
		return descriptors, fmt.Errorf("a message of %d bytes", size)
	}
	body := make([]byte, size)
	for done := 0; done < len(body); {
		n, err := unix.Read(fd, body[done:])
		switch {
		case err == unix.EINTR:
			continue
		case err != nil:
			return descriptors, os.NewSyscallError("read", err)
		case n == 0:
			return descriptors, io.ErrUnexpectedEOF
		}
		done += n
	}
	if err := json.Unmarshal(body, message); err != nil {
		return descriptors, err
	}
	if lost {
		return descriptors, ErrLost
	}
	return descriptors, nil
}

// CloseAll closes descriptors.
func CloseAll(fds []int) {
	for _, fd := range fds {
		unix.Close(fd)
	}
}
