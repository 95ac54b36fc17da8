package fault

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/text/plural"
)

// This file checks and describes the faults of single messages and datagrams.

// MaxLateness is how late a message or a datagram may arrive. Correct systems assume some bound, as TCP does.
const MaxLateness = 30 * time.Second

// OnMessages reports whether a kind of fault waits for a message point.
func OnMessages(kind string) bool { return kind == LateMessage || kind == LostMessage }

func checkMessage(a Args) error {
	switch {
	case a.Message == "":
		return errors.New(`no message is selected: add "message" to "args", such as "POST /install from ctl to store" or "*"`)
	case a.Fraction != 0 && a.Window == 0:
		return errors.New(`a "fraction" applies to the messages after the first: add a "window" to "args", in nanoseconds`)
	case a.Window < 0 || a.Window > MaxLateness:
		return fmt.Errorf("the window must be from 0s to %v, and is %v", MaxLateness, a.Window)
	}
	return checkLateness(a)
}

func checkLateMessage(a Args) error {
	if a.Delay == 0 && a.Jitter == 0 {
		return errors.New(`the message would not be late: add a "delay" to "args", in nanoseconds`)
	}
	return checkMessage(a)
}

func checkStrays(a Args) error {
	if a.Delay == 0 || a.Fraction == 0 {
		return errors.New(`this needs a "fraction" of the datagrams, and their longest "delay" in nanoseconds`)
	}
	return checkLateness(a)
}

func checkLateness(a Args) error {
	if a.Delay < 0 || a.Jitter < 0 || a.Jitter > MaxLateness-a.Delay {
		return fmt.Errorf("by %v and up to %v more: the delay must be from 0s to %v in all", a.Delay, a.Jitter, MaxLateness)
	}
	return checkFraction(a)
}

func strayWords(verb string) func(Op) words {
	return func(op Op) words {
		amount := fmt.Sprintf("%.4g %% of datagrams, within %v", 100*op.Args.Fraction, op.Args.Delay)
		return words{do: verb + " datagrams on " + op.Subject(), done: "set to " + verb + " " + amount, amount: amount}
	}
}

func messageWords(op Op) words {
	fate := MessageFate(op.Kind, op.Args)
	w := words{do: "intercept " + op.Subject(), done: "intercepted: " + fate, amount: fate}
	if op.Both { // a list of all nodes would push the message off the line
		w.do = "intercept"
	}
	return w
}

// MessageFate describes a fault of messages: "POST /install from ctl to store arrives 4s late".
func MessageFate(kind string, a Args) string {
	text := a.Message
	if n := strings.Count(text, point.Or); n > 0 {
		text = "a message at any of " + plural.Of(n+1, "point")
	} else if route, ok := strings.CutPrefix(text, point.AnyMessage); ok && (route == "" || route[0] == ' ') {
		text = "a message" + route
	}

	switch {
	case kind == LateMessage:
		text += " arrives " + a.delays() + " late"
	case a.Delay+a.Jitter > 0:
		text += " is lost, with a reset after " + a.delays()
	default:
		text += " is lost with its connection"
	}

	switch {
	case a.Window == 0:
		return text
	case a.Fraction > 0:
		return fmt.Sprintf("%s, and likewise %.4g %% of such messages in the next %v", text, 100*a.Fraction, a.Window)
	}
	return fmt.Sprintf("%s, and likewise its retries in the next %v", text, a.Window)
}

// delays returns "5ms", or "5ms to 7ms".
func (a Args) delays() string {
	if a.Jitter == 0 {
		return a.Delay.String()
	}
	return a.Delay.String() + " to " + (a.Delay + a.Jitter).String()
}
