package address

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// This file reads PostgreSQL's connection service file: https://www.postgresql.org/docs/current/libpq-pgservice.html.

// service returns the settings of the service that s names; nil if it names none.
func (s settings) service() (settings, error) {
	if s["service"] == "" {
		return nil, nil
	}
	home, _ := os.UserHomeDir()
	text, err := os.ReadFile(cmp.Or(s["servicefile"], filepath.Join(home, ".pg_service.conf")))
	if err != nil {
		return nil, fmt.Errorf("read the service file for the service named in the address: %w: set PGSERVICEFILE", err)
	}
	found, sections, isWithin := make(settings), 0, false
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if name, ok := strings.CutPrefix(line, "["); ok {
			if isWithin = strings.TrimSpace(strings.TrimSuffix(name, "]")) == s["service"]; isWithin {
				sections++
			}
		} else if key, value, ok := strings.Cut(line, "="); ok && isWithin {
			found[strings.TrimSpace(key)] = strings.TrimSpace(value) // the key of a comment begins with "#", and is never read
		}
	}
	if sections != 1 {
		return nil, errors.New("the service file lacks the address's service, or has it twice: define it once")
	}
	return found, nil
}
