package order_test

import (
	"fmt"
	"strings"
	"testing"
)

// Temporary tables, savepoints and keys often have random names.
func TestChangingWordsAreIgnored(t *testing.T) {
	simulate(t, "in the name of a table", func(c *client) {
		c.read("stock", "temp_"+strings.Repeat(string(rune('a'+c.run)), 5))
	}, func(t *testing.T, r *rig) {
		r.learn()
		if trace := r.holdAt("temp_"); !trace.Followed() {
			t.Error("the next run has not recognized the statement")
		}
	})
}

func TestSharedKeys(t *testing.T) {
	for name, test := range map[string]struct {
		key  func(*client) string
		want bool
	}{
		"a short key in the same statement": {func(c *client) string { return fmt.Sprint(c.run) }, true},
		"a long key in different ones":      {func(c *client) string { return fmt.Sprintf("%08d/%d", c.run, c.node) }, true},
		"a counter in different ones":       {func(c *client) string { return fmt.Sprintf("%d/%d", 100+c.run, c.node) }, false},
		"a key for each":                    {func(c *client) string { return fmt.Sprintf("%08d%d", c.run, c.node) }, false},
		"a constant":                        {func(*client) string { return "constant" }, false},
		"the time, in only some runs": {func(c *client) string {
			return fmt.Sprintf("%08d", 10*c.run+c.node*(c.run%2))
		}, false},
	} {
		simulate(t, name, func(c *client) {
			c.query("UPDATE stock SET n = 1 WHERE row = '"+test.key(c)+"'", nil)
		}, func(t *testing.T, r *rig) {
			if r.learn(); r.SharesKey != test.want {
				t.Errorf("SharesKey = %t, want %t", r.SharesKey, test.want)
			}
		})
	}
}
