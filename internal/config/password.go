package config

import (
	"crypto/rand"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/text/secret"
)

// password returns the value of {{.Password}}. All nodes of this process have the same, so a replica can log in to its primary, and
// the trials of a search can share what init has made. It begins with a letter, so that no configuration language reads it as a
// number, and needs no quoting or escaping.
var password = sync.OnceValue(func() string {
	p := "P" + rand.Text()
	secret.Add(p)
	return p
})

// LearnSecrets has the secrets in the program's variables and arguments masked from now on.
func (p *Program) LearnSecrets() {
	for name, value := range p.Env {
		secret.Learn(name + "=" + value)
	}
	secret.LearnArguments(slices.Concat(p.Command, p.Args)...)
}
