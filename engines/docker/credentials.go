package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/docker/cli/cli/config"
	clicredentials "github.com/docker/cli/cli/config/credentials"
	"github.com/moby/moby/api/types/registry"
)

// credentials returns what "docker login" has stored for a registry. The result is zero if nothing is found; an error then
// means that the lookup failed, so credentials may exist.
func credentials(domain string) (registry.AuthConfig, error) {
	settings, err := config.Load("")
	if err != nil {
		return registry.AuthConfig{}, err
	}
	if !settings.ContainsAuth() {
		settings.CredentialsStore = clicredentials.DetectDefaultStore("")
	}
	domain = strings.Replace(domain, "registry-1.docker.io", "docker.io", 1) // BuildKit's name for Docker Hub
	auth, err := settings.GetAuthConfig(domain)
	if err != nil {
		err = fmt.Errorf("the credential helper docker-credential-%s has failed: %w", cmp.Or(settings.CredentialHelpers[domain], settings.CredentialsStore), err)
	}
	if auth.Password == "" && auth.IdentityToken == "" && auth.RegistryToken == "" {
		// CI systems write config.json themselves, often alongside a credential helper that ignores those entries.
		if auth, _ = clicredentials.NewFileStore(settings).Get(domain); auth.Password == "" && auth.IdentityToken == "" {
			return registry.AuthConfig{}, err
		}
	}
	return registry.AuthConfig{Username: auth.Username, Password: auth.Password, IdentityToken: auth.IdentityToken, RegistryToken: auth.RegistryToken}, nil
}
