// Latency and throughput of each history, plotted by uPlot from the buckets that chart.go makes.

const OUTCOMES = { ok: ["call", []], failed: ["bad", [2, 2]], indeterminate: ["wait", [6, 3]] }; // colour and dashes
const FAULT_ROWS = 3, FAULT_ROW = 15; // above a chart; px

// shadeSpans shades the time of the anomaly and of each fault, and names it above the chart where there is room.
function shadeSpans(u, spans, named) {
  const g = u.ctx, { left, top, width, height } = u.bbox, px = uPlot.pxRatio, taken = Array.from({ length: FAULT_ROWS }, () => []);
  g.save();
  g.beginPath();
  g.rect(left, 0, width, top + height);
  g.clip();
  g.font = 11 * px + "px sans-serif";
  g.textAlign = "left";
  g.textBaseline = "top";
  for (const f of spans) {
    if (f.to < u.scales.x.min || f.from > u.scales.x.max) continue;
    const x = Math.max(u.valToPos(f.from, "x", true), left), w = Math.max(Math.min(u.valToPos(f.to, "x", true), left + width) - x, 2 * px);
    g.fillStyle = timeline.colours[f.bad ? "bad" : "fault"];
    g.globalAlpha = w > 3 * px ? f.bad ? 0.07 : 0.12 : 0.7;
    g.fillRect(x, top, w, height);
    if (f.bad) {
      g.globalAlpha = 1;
      g.fillRect(x, top, px, height);
      g.fillRect(x + w - 2 * px, top, 2 * px, height);
    }
    const text = g.measureText(f.text).width, at = Math.max(left, Math.min(x, left + width - text));
    const end = Math.max(x + w, at + text) + 6 * px, row = taken.findIndex(r => r.every(([a, b]) => b < at || a > end));
    if (!named || row < 0) continue;
    const y = top - (row + 1) * FAULT_ROW * px;
    g.globalAlpha = 1;
    g.fillText(f.text, at, y);
    g.fillRect(x, y + 12 * px, w, 2 * px);
    taken[row].push([at, end]);
  }
  g.restore();
}

// plot adds both charts to a box and returns them. They share their cursor and their zoom.
function plot(box, { from, to, series, faults, anomaly }, key) {
  const spans = anomaly ? [{ ...anomaly, bad: true }, ...faults] : faults;
  const { bg, dim, line } = timeline.colours, step = (to - from) / series[0].rate.length;
  const times = series[0].rate.map((_, b) => from + (b + 0.5) * step);
  const time = s => duration(s * 1e9), count = n => n.toLocaleString("en", { maximumSignificantDigits: 3 });
  const during = t => spans.filter(f => f.from <= t + step / 2 && f.to >= t - step / 2).slice(0, FAULT_ROWS).map(f => " · " + f.text).join("");
  const axis = { stroke: dim, font: "11px sans-serif", grid: { stroke: line, width: 1 }, ticks: { show: false } };
  const curve = ({ outcome }, name, values, format, more) => {
    const [colour, dash] = OUTCOMES[outcome], stroke = timeline.colours[colour];
    return { label: outcome + name, values, stroke, dash, points: { show: false }, value: (_, v) => v == null ? "–" : format(v), ...more?.(stroke) };
  };
  const make = (title, height, named, curves, y, yAxis) => new uPlot({
    title, width: box.clientWidth, height: height + (named ? FAULT_ROWS * FAULT_ROW : 0), padding: [named ? FAULT_ROWS * FAULT_ROW : 8, 16, 0, 0],
    legend: { markers: { dash: (u, i) => u.series[i].dash?.length ? "dashed" : "solid" } },
    cursor: { sync: { key }, y: false },
    scales: { x: { time: false, range: (_, a, b) => a <= times[0] && b >= times.at(-1) ? [from, to] : [a, b] }, y },
    axes: [{ ...axis, size: 24, space: 70, values: (_, ticks) => ticks.map(t => t + " s") }, { ...axis, size: 58, ...yAxis }],
    series: [{ label: "time", value: (_, t) => t == null ? "–" : t.toFixed(3) + " s" + during(t) }, ...curves.map(({ values, ...options }) => options)],
    hooks: { drawAxes: [u => shadeSpans(u, spans, named)] },
  }, [times, ...curves.map(c => c.values)], box);

  const gaps = values => values.map(v => v || null);
  const latencies = series.flatMap(s => [
    curve(s, " median", gaps(s.median), time, () => ({ width: 2 })),
    ...s.outcome === "ok" ? [curve(s, " p99", gaps(s.p99), time, stroke => ({ stroke: stroke + "80" }))] : [],
    curve(s, " max", gaps(s.max), time, stroke => ({ class: "max-" + s.outcome, paths: () => null, points: { show: true, size: s.outcome === "ok" ? 3 : 5, fill: s.outcome === "indeterminate" ? bg : stroke } })),
  ]);
  const decades = (_, low, high) => low == null ? [1e-3, 1] : uPlot.rangeLog(low / 1.1, high * 1.1, 10, true);
  const filter = (_, ticks) => ticks.map(t => t.toExponential(0)[0] === "1" ? t : null); // powers of ten
  return [
    make("Latency, by invocation time", 190, spans.length > 0, latencies, { distr: 3, range: decades },
      { filter, grid: { ...axis.grid, filter }, values: (_, ticks) => ticks.map(t => t && time(t)) }),
    make("Throughput: operations completed per second", 140, false, series.map(s => curve(s, "", s.rate, count, () => ({ width: 1.5 }))),
      { range: (_, low, high) => [0, high * 1.05 || 1] }, { values: (_, ticks) => ticks.map(count) }),
  ];
}

document.querySelectorAll(".charts").forEach((box, n) => {
  const buckets = JSON.parse(box.firstElementChild.textContent);
  let plots = [], width = 0;
  const replot = () => {
    for (const u of plots) u.destroy();
    width = box.clientWidth; // 0 while another test is shown
    plots = width ? plot(box, buckets, "history" + n) : [];
  };
  // Plotting changes the height of the box, which an observer may not do within its callback.
  new ResizeObserver(() => { if (box.clientWidth !== width) requestAnimationFrame(replot); }).observe(box);
  for (const media of ["(prefers-color-scheme: dark)", "print"]) matchMedia(media).addEventListener("change", replot);
});
