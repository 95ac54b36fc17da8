package address

import (
	"cmp"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
)

// This file reads and writes the URLs of PostgreSQL. pgx reads them as libpq does, and lib/pq with package url.

func redirectPostgresURL(u splitURL, proxy Proxy) (string, error) {
	if u.isAmbiguous() {
		return "", errUnescaped
	}
	changes, err := redirectPostgres(u.settingsOfPgx(), u.settingsOfPQ(), proxy)
	if err != nil {
		return "", err
	}
	kept := slices.DeleteFunc(u.pairs(), func(pair string) bool {
		key, _, _ := strings.Cut(pair, "=")
		return changes[unescape(key)] != ""
	})
	if u.hosts = ""; !strings.ContainsAny(changes["host"], `,/\%`) { // every driver understands that form
		u.hosts = net.JoinHostPort(changes["host"], changes["port"])
		delete(changes, "host")
		delete(changes, "port")
	}
	var query []string // the changes come first, since package url reads no further than a "#"
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		query = append(query, key+"="+strings.ReplaceAll(url.QueryEscape(changes[key]), "+", "%20"))
	}
	if u.query = strings.Join(append(query, kept...), "&"); u.query != "" {
		u.query = "?" + u.query
	}
	if strings.Contains(u.query, "@") {
		u.path = cmp.Or(u.path, "/") // or pgx would look for the host after it
	}
	return u.String(), nil
}

// isAmbiguous reports whether a driver may split the URL otherwise than [split] does, and still reach a server.
func (u splitURL) isAmbiguous() bool {
	// To pgx, a "#" is like a letter.
	if strings.HasPrefix(u.query, "#") || strings.Contains(u.query, "#") && hasPQ() {
		return true
	}
	// Its hosts follow the first "@", unless a "/" precedes that.
	if u.user == "" {
		beforeSlash, _, _ := strings.Cut(u.path+u.query, "/")
		return strings.Contains(beforeSlash, "@")
	}
	// A second "@" then spoils a host or a port, but the next of a list or one from the query may stand in for it.
	_, spoiled, _ := strings.Cut(u.user, "@")
	query := splitURL{query: u.query}.settingsOfPgx()
	_, hasHost := query["host"]
	_, hasPort := query["port"]
	return spoiled != "" && (strings.Contains(spoiled+u.hosts, ",") || hasHost || hasPort)
}

// pairs returns each key=value of the query, still escaped.
func (u splitURL) pairs() []string {
	return strings.FieldsFunc(strings.TrimPrefix(u.query, "?"), func(r rune) bool { return r == '&' })
}

// unescape decodes a part of a URL as pgx does, for which "+" is not a space. The driver will report a part that cannot be read.
func unescape(text string) string {
	plain, err := url.PathUnescape(strings.Trim(text, " "))
	if err != nil {
		return text
	}
	return plain
}

// settingsOfPgx gives each host its own port. The query prevails over those, and of two values the last.
func (u splitURL) settingsOfPgx() settings {
	var hosts, ports []string
	for text := range strings.SplitSeq(u.hosts, ",") {
		host, port := splitHost(text)
		hosts, ports = append(hosts, host), append(ports, port)
	}
	s := settings{"host": unescape(strings.Join(hosts, ",")), "port": unescape(strings.Join(ports, ","))}
	maps.DeleteFunc(s, func(_, value string) bool { return value == "" })
	for _, pair := range u.pairs() {
		key, value, _ := strings.Cut(pair, "=")
		key, value = unescape(key), unescape(value)
		if s[key] = value; key == "ssl" && value == "true" { // as JDBC has it
			s["sslmode"] = "require"
		}
	}
	return s
}

// settingsOfPQ returns nil if lib/pq rejects the URL. That driver takes the first value of a key in the query, and ignores empty
// ones. It then sorts all settings as key='value', and the last prevails.
func (u splitURL) settingsOfPQ() settings {
	parsed, err := url.Parse(u.String())
	if err != nil {
		return nil
	}
	s := make(settings)
	add := func(key, value string) {
		if value != "" && (s[key] == "" || value+"'" > s[key]+"'") {
			s[key] = value
		}
	}
	host, port, err := net.SplitHostPort(parsed.Host)
	if err != nil {
		host = parsed.Host
	}
	add("host", host)
	add("port", port)
	for key, values := range parsed.Query() {
		add(key, values[0])
	}
	return s
}
