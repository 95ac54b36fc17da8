package browser

import (
	"os"
	"strings"
	"testing"

	"github.com/distkit/dist/report/internal/sample"
)

func TestManyMessages(t *testing.T) {
	p := open(t, func(f *os.File) error { return sample.LateInstall(f, 100_000) })
	p.shot("messages")
	if got := p.text(".messages .note"); !strings.Contains(got, "cut off") {
		t.Errorf("note: %q", got)
	}
	if size := eval[int](p, `document.querySelector(".messages").outerHTML.length`); size > 50_000 {
		t.Errorf("the diagram has %d bytes", size)
	}
	clipped := eval[[]string](p, `[...document.querySelectorAll(".messages text")].filter(e => {
		const text = e.getBoundingClientRect(), row = e.parentNode.getBoundingClientRect();
		return text.left < row.left || text.right > row.right;
	}).map(e => e.textContent)`)
	if len(clipped) > 0 {
		t.Errorf("clipped: %q", clipped)
	}
}
