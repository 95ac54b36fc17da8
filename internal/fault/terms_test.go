package fault

import "testing"

func TestTerms(t *testing.T) {
	for terms, want := range map[string]string{
		"panic": "panic", "sleep(300)": "sleep(300)", `sleep("2s")`: `sleep("2s")`, "2*off->1*panic": "2*off->1*panic",
		`return("->(5%")`: `return("->(5%")`, "12.5%return(true)": "12.5%return(true)",
		"10%return(-1)": "10.0%return(-1)", "3*10%off->5%2*panic": "3*10.0%off->5.0%2*panic", "1*return->off": "1*return()->off",
		// Refused.
		"5*": "", "(3)": "", "50%": "", "off->": "", "what": "", "sleep": "", "sleep(2s)": "", `sleep("300")`: "", "sleep(true)": "",
		"return(full)": "", "return(1.5)": "", "sleep(10)->panic": "",
	} {
		if got, err := Terms(terms); got != want || (err == nil) != (want != "") {
			t.Errorf("Terms(%q) = %q, %v; want %q", terms, got, err, want)
		}
	}
}
