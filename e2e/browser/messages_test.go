package browser

import (
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/distkit/dist/internal/report/sample"
)

func TestManyMessages(t *testing.T) {
	p := open(t, func(f *os.File) error { return sample.LateInstall(f, 100_000) })
	p.shot("messages")
	if got := p.text(".messages .note"); !strings.Contains(got, "cut off") {
		t.Errorf("note: %q", got)
	}
	if size := eval[int](p, `document.querySelector(".messages").outerHTML.length`); size > 200_000 {
		t.Errorf("the diagram has %d bytes", size)
	}
	clipped := eval[[]string](p, `[...document.querySelectorAll(".messages text")].filter(e => {
		const text = e.getBoundingClientRect(), row = e.parentNode.getBoundingClientRect();
		return text.left < row.left || text.right > row.right;
	}).map(e => e.textContent)`)
	if len(clipped) > 0 {
		t.Errorf("clipped: %q", clipped)
	}

	const isOpen = `document.querySelector(".messages details pre").checkVisibility()`
	if eval[bool](p, isOpen) {
		t.Error("a fold is open at first")
	}
	p.do(chromedp.Click(chromedp.CSS(".messages summary")))
	p.until(isOpen)
}
