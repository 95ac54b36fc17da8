package secret

import "strings"

// This file masks single values, such as the arguments of a command. Where a secret ends is unknown there, so it masks more than
// Mask does.

// Argument takes the secrets out of an argument. next tells that the argument after
// it is one.
func Argument(arg string) (_ string, next bool) {
	arg = maskUser(arg)
	small := lower(arg)
	for at := 0; at < len(small); {
		i, n := indexSecret(small[at:])
		if i < 0 {
			break
		}
		begin, end := at+i, at+i+n
		for begin > 0 && inName(small[begin-1]) {
			begin--
		}
		for end < len(small) && inName(small[end]) {
			end++
		}
		at = end
		rest := strings.TrimLeft(small[end:], " \t\n\"'") // {"token": …}
		flag := small[begin] == '-' || strings.HasSuffix(small[begin:at], "bearer")
		switch {
		case rest == "":
			if flag {
				return arg, true
			}
		case rest[0] == '=' || rest[0] == ':':
			rest = strings.TrimLeft(rest[1:], " \t\n")
			if rest == "" {
				return arg, true
			}
			return arg[:len(arg)-len(rest)] + Placeholder, false
		case flag && len(rest) < len(small)-end:
			return arg[:len(arg)-len(rest)] + Placeholder, false
		}
	}
	return arg, false
}

// maskUser takes out of each URL who logs in, and by what.
func maskUser(arg string) string {
	done := 0
	for {
		i := strings.Index(arg[done:], "://")
		if i < 0 {
			return arg
		}
		host := done + i + len("://")
		end := host
		for end < len(arg) && !strings.ContainsRune("/?# \t", rune(arg[end])) {
			end++
		}
		done = host
		if at := strings.LastIndexByte(arg[host:end], '@'); at >= 0 {
			arg = arg[:host] + Placeholder + arg[host+at:]
			done = host + len(Placeholder)
		}
	}
}

func indexSecret(s string) (at, n int) {
	at = -1
	for _, name := range Names {
		if i := strings.Index(s, name); i >= 0 && (at < 0 || i < at) {
			at, n = i, len(name)
		}
	}
	return at, n
}

// lower is strings.ToLower for ASCII, which changes no length.
func lower(s string) string {
	b := []byte(s)
	for i, c := range b {
		if c >= 'A' && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return string(b)
}

func inName(c byte) bool {
	return c == '-' || c == '_' || c == '.' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z'
}
