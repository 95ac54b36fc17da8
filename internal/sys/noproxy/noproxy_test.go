package noproxy

import (
	"strings"
	"testing"
)

func TestExempt(t *testing.T) {
	addrs := func() []string { return []string{"127.0.0.2:80", "127.0.0.2:81", ":82"} }
	for env, want := range map[string]string{
		"no_proxy=a":                         "",
		"http_proxy=":                        "",
		"http_proxy=p":                       "no_proxy=127.0.0.2 NO_PROXY=127.0.0.2",
		"HTTPS_PROXY=p NO_PROXY=a,":          "no_proxy=a,127.0.0.2 NO_PROXY=a,127.0.0.2",
		"all_proxy=p no_proxy=a NO_PROXY=b":  "no_proxy=a,127.0.0.2 NO_PROXY=b,127.0.0.2",
		"http_proxy=p no_proxy=a no_proxy=*": "no_proxy=* NO_PROXY=*",
		"grpc_proxy=p no_grpc_proxy=a":       "no_proxy=127.0.0.2 NO_PROXY=127.0.0.2 no_grpc_proxy=a,127.0.0.2",
	} {
		if got := strings.Join(Exempt(strings.Fields(env), addrs), " "); got != want {
			t.Errorf("Exempt(%q) = %q, want %q", env, got, want)
		}
	}
}
