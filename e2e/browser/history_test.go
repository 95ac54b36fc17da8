package browser

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"github.com/distkit/dist/internal/report/sample"
)

const plotted = `document.querySelectorAll(".charts canvas").length === 2`

func openHistory(t *testing.T, ops int) *tab {
	p := open(t, func(f *os.File) error {
		log, anomalies := sample.History(ops)
		log.Faults[0].Text += `</script><img src=x onerror="window.pwned=1">`
		if err := sample.Save(filepath.Join(filepath.Dir(f.Name()), "history.jsonl"), log, anomalies); err != nil {
			return err
		}
		return sample.Announce(f, "history.jsonl")
	})
	p.until(plotted)
	return p
}

// painted waits until both charts have pixels of the page's current colour for each outcome and
// for faults.
func (p *tab) painted() {
	p.t.Helper()
	p.until(plotted + ` && [...document.querySelectorAll(".charts canvas")].every(c => {
		const copy = new OffscreenCanvas(c.width, c.height).getContext("2d"); // reading c itself often is warned of
		copy.drawImage(c, 0, 0);
		const d = copy.getImageData(0, 0, c.width, c.height).data;
		return ["call", "bad", "wait", "fault"].every(name => {
			const hex = getComputedStyle(c).getPropertyValue("--" + name), rgb = [1, 3, 5].map(i => parseInt(hex.substr(i, 2), 16));
			for (let i = 0; i < d.length; i += 4) if (d[i + 3] && rgb.every((v, k) => Math.abs(d[i + k] - v) < 20)) return true;
		});
	})`)
}

func TestHistory(t *testing.T) {
	p := openHistory(t, 20_000)
	p.painted()
	p.shot("history")
	if !eval[bool](p, `document.querySelector(".witness").getBoundingClientRect().bottom < innerHeight`) {
		t.Error("the witness is not on the first screen")
	}
	// The last arrow leads back to the bar of the first operation.
	if !eval[bool](p, `{
		const box = s => document.querySelector(".witness .op " + s).getBoundingClientRect(), bar = box("rect"), arrow = box(".arrow");
		Math.abs(arrow.left - bar.right) < 3 && arrow.top > bar.top && arrow.bottom < bar.bottom
	}`) {
		t.Error("the cycle does not close")
	}

	// The legend has the numbers and the faults under the pointer: here at 2.5 of 9 seconds.
	at := eval[[]float64](p, `{
		const over = document.querySelector(".u-over");
		over.scrollIntoView({ block: "center" });
		const b = over.getBoundingClientRect();
		[b.left + b.width * 2.5 / 9, b.top + b.height / 2]
	}`)
	p.do(chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, at[0], at[1]))
	p.until(`document.querySelector(".u-legend").textContent.includes("partition node-1")`)
	if got := p.text(".u-legend"); !strings.Contains(got, "indeterminate max1 s") || !strings.Contains(got, "</script><img") || strings.Contains(got, "pause") {
		t.Errorf("legend: %q", got)
	}
	if eval[bool](p, `"pwned" in window || document.images.length > 0`) {
		t.Error("the text of a fault became markup")
	}

	// A drag over about a second zooms both charts, and a double click undoes it.
	showing := func(condition string) {
		t.Helper()
		p.settled()
		p.do(chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, 1100, at[1]))
		p.until(`[...document.querySelectorAll(".u-series:first-child .u-value")].every(v => parseFloat(v.textContent) ` + condition + `)`)
	}
	p.do(
		chromedp.MouseEvent(input.DispatchMouseEventTypeMousePressed, at[0], at[1], chromedp.ButtonLeft),
		chromedp.MouseEvent(input.DispatchMouseEventTypeMouseMoved, at[0]+130, at[1], chromedp.ButtonLeft),
		chromedp.MouseEvent(input.DispatchMouseEventTypeMouseReleased, at[0]+130, at[1], chromedp.ButtonLeft),
	)
	showing("< 4")
	p.do(chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(2)))
	showing("> 7")

	p.do(scheme("dark", "screen"))
	p.painted()
	p.shot("history-dark")

	// The timeline is far below the story, so picking a step scrolls there.
	p.do(click(".steps button"))
	p.until(`document.getElementById("details").getBoundingClientRect().bottom <= innerHeight + 1`)
	p.shot("history-picked")

	p.do(key("t"))
	p.until(`!document.querySelector(".history").checkVisibility() && !document.querySelector(".charts canvas")`)
	p.do(key("t"), key("t"))
	p.painted()

	p.do(command(emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{Width: 400, Height: 1400, DeviceScaleFactor: 1}))
	p.until(`document.querySelector(".charts canvas").width < 400 && document.documentElement.scrollWidth <= 400`)
	p.painted()
	p.shot("history-narrow")
}

func TestWitnessWithoutScripts(t *testing.T) {
	p := openHistory(t, 3)
	p.do(noScripts, chromedp.Reload())
	p.keep("history-noscript.png", run(p, chromedp.CaptureScreenshot()))
	text := run(p, chromedp.Text(chromedp.CSS(".history")))
	for _, want := range []string{"G2-item", "client 4 on node-1", "read(1) = [5 6] append(2, 7)", "it read key 2 without", "pause node-2"} {
		if !strings.Contains(text, want) {
			t.Errorf("there is no %q: %s", want, text)
		}
	}
}

// texts returns what the timeline writes in one frame, with the box of each.
const texts = `new Promise(done => {
	const g = document.getElementById("chart").getContext("2d"), all = [];
	g.clearRect = (...box) => { all.length = 0; CanvasRenderingContext2D.prototype.clearRect.apply(g, box); };
	g.fillText = (text, x, y) => { all.push({ text, x, y, to: x + g.measureText(text).width }); CanvasRenderingContext2D.prototype.fillText.call(g, text, x, y); };
	document.getElementById("fit").click();
	requestAnimationFrame(() => requestAnimationFrame(() => done(all)));
})`

func TestTrial(t *testing.T) {
	p := open(t, func(f *os.File) error {
		dir := filepath.Dir(f.Name())
		log, anomalies := sample.History(200)
		_, err := f.WriteString(`{"t":0,"kind":"decision","test":"T"}
{"t":0,"dur":12000000000,"kind":"test","test":"T","outcome":"failed"}
{"t":2000000000,"kind":"history","test":"T","file":"h","what":"append","outcome":"invalid"}
{"t":5000000000,"dur":20000000,"kind":"anomaly","test":"T","file":"h","what":"G2-item","outcome":"failed"}
{"t":3000000000,"kind":"fault","test":"T","node":"node-1","id":1,"what":"pause","text":"node-1 paused","op":{"id":1,"kind":"pause","nodes":["node-1"]}}
{"t":3100000000,"kind":"fault","test":"T","node":"node-1","id":2,"what":"disk-full","text":"the disk is full","op":{"id":2,"kind":"disk-full","nodes":["node-1"]}}
{"t":11000000000,"kind":"said","test":"T","text":"invalid","outcome":"failed","decisive":true}
`)
		return errors.Join(err, sample.Save(filepath.Join(dir, "h"), log, anomalies),
			os.WriteFile(filepath.Join(dir, "replay.txt"), []byte("go test -run <img>\n"), 0o600))
	})
	p.until(plotted)
	p.shot("trial")
	if got := p.text(".plan .command"); got != "go test -run <img>" {
		t.Errorf("the command is %q", got)
	}
	// The anomaly ends at the same time in the story, the witness and the list.
	p.do(click(".steps .k-anomaly button"), click("#tab-all"))
	p.until(`[...document.querySelectorAll(".row")].some(r => /^3.020000 s.*anomaly/.test(r.textContent))`)
	if story, witness := p.text(".steps .k-anomaly time"), p.text(".history .axis span:last-child"); story != "3.0200 s" || witness != "3.020000 s" {
		t.Errorf("the anomaly is at %s in the story and at %s in the witness", story, witness)
	}

	labels := eval[[]struct {
		Text     string
		X, Y, To float64
	}](p, texts)
	drawn := ""
	for i, a := range labels {
		drawn += a.Text + "\n"
		for _, b := range labels[:i] {
			if a.Y == b.Y && a.X < b.To && b.X < a.To {
				t.Errorf("%+v overwrites %+v", a, b)
			}
		}
	}
	for _, want := range []string{"anomaly: G2-item", "node-1 paused", "the disk is full"} {
		if !strings.Contains(drawn, want) {
			t.Errorf("the timeline has no label %q:\n%s", want, drawn)
		}
	}
}
