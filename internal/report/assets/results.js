"use strict";
// The page of results: the causes of the failures first, then notes and all scenarios. A link
// replaces it by the timeline of one run.
(() => {
  const { el, count, plural, code, command } = raftcheck.format;
  const page = JSON.parse(document.getElementById("page").textContent);
  const main = document.querySelector("main");
  const results = el("div", { class: "results" }, head(), page.groups && page.groups.map(cause), (page.problems || []).map(problem),
    page.notes && el("section", {}, el("h2", {}, "Notes"), el("ul", { class: "notes" }, page.notes.map((n) => el("li", { class: "item" }, n)))),
    el("section", {}, el("h2", {}, "Scenarios"), table()));
  let top = 0; // where the reader left the results

  function head() {
    const quiet = (...text) => el("p", { class: "quiet" }, text.filter(Boolean).join(" · "));
    const names = new Set((page.rows || []).map((r) => r.implementation));
    const began = new Date(page.began), took = (new Date(page.ended) - began) / 1000;
    const filter = el("input", { type: "search", placeholder: "Filter by suite, scenario, property or result", "aria-label": "Filter", oninput: () => {
      const words = filter.value.toLowerCase().split(/\s+/);
      for (const e of results.querySelectorAll(".item")) e.hidden = !words.every((w) => e.textContent.toLowerCase().includes(w));
    } });
    const failed = (page.rows || []).filter((r) => r.failed).length, packages = new Set((page.rows || []).map((r) => r.first.test.split(" ")[0]));
    const duration = took < 1 ? "less than a second" : took < 100 ? plural(took, "second") : plural(Math.round(took / 60), "minute");
    const isPartial = page.origins?.length === 1 && page.origins[0].command.startsWith("go test") && packages.size > 1; // only the first package records its command
    return el("header", {},
      el("h1", { class: page.verdict === "passed" ? "ok" : "bad" },
        page.verdict === "failed" ? `${failed} of ${plural(page.rows.length, "scenario")} failed, with ${plural(page.groups.length, "cause")}` : page.summary.at(-1)),
      page.summary.slice(0, -1).map((line) => el("p", { class: "evidence" }, line)),
      quiet(...names, page.verdict === "failed" && page.skipped && `${page.skipped.length} skipped`),
      quiet(took >= 0 && began.getFullYear() > 1 && `${began.toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" })}, took ${duration}`,
        ...new Set((page.origins || []).map((o) => `raftcheck ${o.raftcheck} · ${o.go}`))),
      (page.origins || []).map((o) => el("p", { class: "quiet" }, code(o.command), isPartial && ` and ${plural(packages.size - 1, "more package")}`)),
      page.served && el("p", {}, el("b", {}, "What if?"), " Open the timeline of a run. There you can lose a message or skip a crash, and see the run again."),
      filter);
  }

  // link names a run, and leads to its timeline if the page has it.
  function link(run, text) {
    const i = page.timelines ? page.timelines.lastIndexOf(run.report) : -1;
    return i < 0 ? text : el("a", { href: `#run/${i}` }, text);
  }

  function cause(g, i) {
    const first = g.runs[0], open = link(first, "Timeline of the simplest run →");
    const names = g.runs.map((r) => `${r.suite}/${r.scenario}`), each = new Set(names.map((name) => seeds(g.seeds[name])));
    return el("article", { class: "card item" },
      el("h2", {}, `${i + 1}. ${g.signature}`), el("p", {}, g.claim),
      (g.facts || []).map((f) => el("pre", {}, f)),
      el("p", {}, typeof open === "string" ? el("span", { class: "quiet" }, "This run has no timeline.") : open),
      command(first.replay),
      el("p", { class: "quiet" }, `Failed in ${plural(g.runs.length, "scenario")}${each.size === 1 ? `, with ${[...each]}` : ""}: `,
        g.runs.map((r, j) => [j > 0 && ", ", link(r, names[j]), each.size > 1 && ` (${seeds(g.seeds[names[j]])})`])));
  }

  function seeds(all) {
    const some = all.sort((a, b) => a - b).slice(0, 5).join(", ");
    return `seed${all.length > 1 ? "s" : ""} ${some}` + (all.length > 5 ? ` and ${all.length - 5} more` : "");
  }

  function problem(p) {
    return el("article", { class: "card item" }, el("h2", {}, p.where), el("pre", {}, p.text));
  }

  function table() {
    const head = ["Scenario", "Result", "Seeds", "Virtual time", "Real time", "Messages", "Bytes", "Commits", "Operations"];
    const rankOf = (r) => (r.failed ? 0 : r.known ? 1 : r.passed ? 3 : 2);
    const rows = (page.rows || []).map((r) => [rankOf(r), r]).sort((a, b) => a[0] - b[0]);
    return el("div", { class: "scroll" }, el("table", {},
      el("thead", {}, el("tr", {}, head.map((h) => el("th", { scope: "col" }, h)))),
      el("tbody", {}, rows.map(([rank, r]) => row(rank, r)), (page.skipped || []).map((s) => el("tr", { class: "item" },
        el("td", {}, `${s.suite}/${s.scenario}`), el("td", { colspan: head.length - 1, class: "quiet" }, "skipped: ", s.lacking ? `needs ${s.lacking.join(", ")}` : s.reason))))));
  }

  function row(rank, r) {
    const f = r.first;
    const sign = [["bad", "✕ failed"], ["warn", "! known failure"], ["warn", "? not reached"], ["ok", "✓ passed"]][rank];
    const numbers = [r.seeds, ...[r.virtual_ns, r.wall_ns].map((ns) => (ns / 1e9).toFixed(2) + " s"), ...[r.messages, r.bytes, r.commits, r.operations].map(count)];
    return el("tr", { class: "item" }, el("td", {}, link(f, `${r.suite}/${r.scenario}`)),
      el("td", {}, el("span", { class: sign[0] }, sign[1]), rank === 2 && `: ${f.not_reached}`,
        f.failure && ` ${f.failure.Property}` + (r.seeds > 1 ? `, seed ${f.seed} (${r.failed || r.known} of ${r.seeds} seeds)` : "")),
      numbers.map((n) => el("td", { class: "number" }, String(n))));
  }

  // go shows what the address says.
  async function go() {
    const i = Number(location.hash.split("/")[1]), data = document.getElementById("run-" + i);
    if (results.isConnected) top = scrollY;
    if (raftcheck.current) raftcheck.current.close();
    raftcheck.current = undefined;
    if (!page.timelines?.[i]) {
      main.replaceChildren(results);
      return scrollTo(0, top);
    }
    const back = el("p", {}, el("a", { href: "#" }, "← All results"),
      i > 0 && page.timelines[i - 1] === page.timelines[i] && [" · This smaller run fails in the same way as ", el("a", { href: `#run/${i - 1}` }, "the whole run")],
      !page.served && el("span", { class: "quiet" }, " · What if a message were lost? raftcheck report -serve lets you change this run."));
    main.replaceChildren(back, data ? "" : "Running…");
    try {
      const packed = data && Uint8Array.from(atob(data.textContent), (c) => c.charCodeAt(0));
      const run = await (data ? new Response(new Response(packed).body.pipeThrough(new DecompressionStream("gzip"))).json() : raftcheck.whatif.ask(i, []));
      if (!back.isConnected) return; // the reader has gone on
      main.replaceChildren(back);
      raftcheck.current = page.served ? raftcheck.whatif.make(run, i, main) : raftcheck.timeline.make(run, main);
    } catch (e) {
      back.after(el("pre", { class: "bad" }, `The timeline cannot be shown: ${e}`));
      throw e;
    }
    scrollTo(0, 0);
    raftcheck.current.canvas.focus({ preventScroll: true });
  }

  history.scrollRestoration = "manual";
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => raftcheck.current && raftcheck.current.recolour());
  addEventListener("hashchange", go);
  go();
})();
