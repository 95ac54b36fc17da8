package errkey

import "errors"

// A Key is equal for errors that have the same cause. It is an error only so that it can be wrapped.
type Key string

func (k Key) Error() string { return string(k) }

// With returns an error that has the text of err, and wraps both err and k.
func With(err error, k Key) error { return &tagged{err, k} }

// Of returns the key that err wraps, or "" if there is none.
func Of(err error) Key {
	k, _ := errors.AsType[Key](err)
	return k
}

type tagged struct {
	error
	key Key
}

func (e *tagged) Unwrap() []error { return []error{e.error, e.key} }
