// The story of the test that is shown, and the details of what is picked.

const detailsBox = document.getElementById("details"), verdict = document.getElementById("verdict");

// showStory shows what the page has of a test's failure, or why there is nothing.
function showStory(view) {
  const stories = [...document.querySelectorAll(".story")];
  const own = stories.find(s => Number(s.dataset.test) === view.test);
  for (const s of stories) s.hidden = s !== own;
  for (const h of document.querySelectorAll(".history, .plan")) h.hidden = Number(h.dataset.test) !== view.test;
  verdict.hidden = Boolean(own);
  const t = view.test >= 0 ? data.tests[view.test] : null, failed = data.tests.filter(t => t.failures.length);
  verdict.textContent = !N ? "There are no events in this run's file." :
    !t ? (failed.length ? "Failed: " + failed.map(t => t.test).join(", ") : "No failure was recorded.") :
    t.failures.length ? "The failures of this test are in the list below." :
    { ok: "Nothing failed in this test.", skipped: "The test was skipped: see its decision.", failed: "The test failed, but no event says why. See the test's output." }[t.outcome] ||
      "The test's end is missing: the run was cut short.";
  return own;
}

const story = () => document.querySelector(".story:not([hidden])");

const failureOf = (i, view) => view.lists.find(f => f.event === i);

function showDetails(i, view) {
  detailsBox.hidden = i < 0;
  for (const b of document.querySelectorAll(".story button")) b.classList.toggle("picked", Number(b.dataset.event) === i);
  if (i < 0) return;
  const m = more(i), title = element("h2", "", "Details");
  const close = element("button", "", "✕");
  close.id = "close";
  close.type = "button";
  close.setAttribute("aria-label", "Close the details");
  title.append(close);
  const dl = element("dl");
  const add = (name, value) => { if (value) dl.append(element("dt", "", name), element("dd", "", String(value))); };
  add("kind", kindOf(i));
  add("at", instant(C.t[i] - view.zero) + (view.zero ? "  (run: " + instant(C.t[i]) + ")" : ""));
  add("took", C.dur[i] && duration(C.dur[i]));
  add("outcome", field("outcome", i));
  add("node", data.lanes[C.lane[i]].node || "the test process");
  add("peer", C.peer[i] >= 0 && data.lanes[C.peer[i]].node);
  add("what", field("what", i));
  add("test", field("name", i) || C.test[i] >= 0 && data.tests[C.test[i]].test);
  add("cluster", field("cluster", i));
  add("code", field("code", i));
  add("pid", m.pid);
  add("size", m.size);
  add("hits", data.faults[i]?.hits);
  add("seed", m.seed);
  add("bytes", m.bytes);
  add("file", m.file);
  add("reason", field("reason", i));
  add("argument", field("in", i));
  add("result", field("out", i));
  if (m.cuts) add("cut", m.cuts.map(([a, b]) => nodesOf(a) + " → " + nodesOf(b)).join("\n") || "nothing any more");
  const parts = [title, element("p", "title", describe(i)), dl];
  for (const name of ["error", "text"]) {
    const s = field(name, i);
    if (s && (s.length > 60 || s.includes("\n") || name === "error")) parts.push(element("pre", "", s));
  }
  if (kindOf(i) === "stuck" && data.dir) {
    const stacks = element("a", "", "all goroutines");
    stacks.href = "file://" + encodeURI(data.dir + "/" + field("name", i).replace(/[^\w.-]/g, "_") + ".stacks.txt");
    parts.push(stacks);
  }
  detailsBox.replaceChildren(...parts);
}
