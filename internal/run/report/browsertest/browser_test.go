package browsertest

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/check/outcome"
	"github.com/raftcheck/raftcheck/internal/run/report"
	"github.com/raftcheck/raftcheck/internal/run/results"
	"github.com/raftcheck/raftcheck/internal/run/runfile"
	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
)

var screenshots = flag.String("screenshots", "", "directory to write screenshots of the page to")

// chromium returns the path of the browser, or "" if none is installed.
func chromium() string {
	for _, name := range []string{os.Getenv("CHROMIUM"), "chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); name != "" && err == nil {
			return path
		}
	}
	return ""
}

// running is the browser that all tests share, each with a tab of its own.
var running context.Context

// timeout is how long a test may use a page.
const timeout = 2 * time.Minute

func TestMain(m *testing.M) {
	flag.Parse()
	ctx, cancel := context.WithCancel(context.Background())
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.DisableGPU)
	if path := chromium(); path != "" {
		options = append(options, chromedp.ExecPath(path))
		ctx, _ = chromedp.NewExecAllocator(ctx, options...)
		running, _ = chromedp.NewContext(ctx)
	}
	code := m.Run()
	if running != nil {
		chromedp.Cancel(running) // waits until the browser has ended
	}
	cancel()
	os.Exit(code)
}

// start returns the context of the browser, which the first test starts.
func start(t *testing.T) context.Context {
	if running == nil {
		testenv.Missing(t, "no Chromium: install the package chromium, or set CHROMIUM to its path")
	}
	require.NoError(t, chromedp.Do(running))
	return running
}

// A browser shows one page.
type browser struct {
	t     *testing.T
	ctx   context.Context
	close func() // closes the tab before the end of the test
}

// open writes the page for the runs and opens it.
func open(t *testing.T, runs ...*runfile.File) *browser {
	t.Helper()
	dir := t.TempDir()
	var lines []results.Line
	for i, f := range runs {
		run := results.Run{Implementation: f.Implementation.Name, Suite: f.Suite, Scenario: f.Scenario, Seed: f.Seed,
			Replicas: f.Replicas,
			Events:   len(f.Events), Replay: f.Replay, Report: filepath.Join(dir, fmt.Sprint(i), "report.md")}
		if f.Failure != nil {
			run.Failure = &outcome.Failure{Property: outcome.Property(f.Failure.Property), What: f.Failure.Facts()}
			run.Signature = f.Failure.Property
		}
		lines = append(lines, results.Line{Run: &run})
		require.NoError(t, os.Mkdir(filepath.Dir(run.Report), 0o777))
		writeRun(t, filepath.Dir(run.Report), f)
	}
	return openLines(t, dir, lines)
}

// writeRun writes the run file in a directory.
func writeRun(t *testing.T, dir string, f *runfile.File) {
	t.Helper()
	file, err := os.Create(filepath.Join(dir, runfile.Name))
	require.NoError(t, err)
	require.NoError(t, f.Write(file))
	require.NoError(t, file.Close())
}

// openLines writes the page for the lines of runs.jsonl and opens it.
func openLines(t *testing.T, dir string, lines []results.Line) *browser {
	t.Helper()
	require.NoError(t, results.Append(dir, lines...))
	r, err := results.Read(dir)
	require.NoError(t, err)
	path := filepath.Join(dir, results.HTMLName)
	require.NoError(t, report.Write(path, r))
	return openURL(t, "file://"+path)
}

// openURL opens a page in a new tab, on the screen of a small laptop.
func openURL(t *testing.T, url string) *browser {
	t.Helper()
	ctx, closeTab := chromedp.NewContext(start(t))
	t.Cleanup(closeTab)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	t.Cleanup(cancel)
	b := &browser{t: t, ctx: ctx, close: closeTab}
	b.do(chromedp.EmulateViewport(1366, 768), chromedp.Navigate(url))
	b.do(chromedp.WaitVisible(chromedp.CSS("main > *, #canvas > svg")))
	b.do(chromedp.Evaluate[chromedp.Void](
		`window.wrong = []; window.addEventListener("error", e => window.wrong.push(e.message)); null`))
	return b
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	require.NoError(b.t, chromedp.Do(b.ctx, steps...))
}

// get evaluates an expression in the page.
func get[T any](b *browser, expression string) (value T) {
	b.t.Helper()
	value, err := chromedp.Run(b.ctx, chromedp.Evaluate[T](expression))
	require.NoError(b.t, err, expression)
	return value
}

// settle waits until the next frame is drawn, and fails if the page had an error.
func (b *browser) settle() {
	b.t.Helper()
	wrong, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](
		`new Promise(done => requestAnimationFrame(() => requestAnimationFrame(() => done(window.wrong))))`,
		chromedp.EvalAwaitPromise))
	require.NoError(b.t, err)
	require.Empty(b.t, wrong)
}

// openRun opens the timeline of a run.
func (b *browser) openRun(i int) {
	b.t.Helper()
	b.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`location.hash = "#run/%d"`, i)))
	b.awaitTimeline()
}

// awaitTimeline waits until the page shows a timeline, and fails if it shows an error in its place.
func (b *browser) awaitTimeline() {
	b.t.Helper()
	b.do(chromedp.WaitVisible(chromedp.CSS("canvas.timeline, main > pre.bad")))
	require.Empty(b.t, get[string](b, `document.querySelector("main > pre.bad")?.innerText ?? ""`))
	b.settle()
}

func (b *browser) press(keys string) {
	b.t.Helper()
	b.do(chromedp.KeyEvent(keys))
	b.settle()
}

// inView returns the stretch of time in view, in seconds.
func (b *browser) inView() (from, to float64) {
	b.t.Helper()
	domain := get[[]float64](b, `raftcheck.current.domain()`)
	return domain[0], domain[1]
}

// A text is one that the timeline has drawn, with its position and the size of its font in pixels.
type text struct {
	Text              string
	X, Y, Width, Size float64
}

// drawn returns the texts in view on the timeline of the original run.
func (b *browser) drawn() []text {
	b.t.Helper()
	return get[[]text](b, `(() => {
		const {canvas, drawNow} = raftcheck.current, ctx = canvas.getContext("2d"), all = [];
		ctx.fillText = (Text, X, Y) =>
			all.push({Text, X, Y, Width: ctx.measureText(Text).width, Size: parseFloat(ctx.font.match(/\d+px/))});
		drawNow();
		delete ctx.fillText;
		drawNow();
		const top = canvas.getBoundingClientRect().top;
		return all.filter(({X, Y}) => X >= 0 && X < canvas.clientWidth && top + Y > 0 && top + Y < innerHeight);
	})()`)
}

// find returns the texts in view that match a regular expression.
func (b *browser) find(pattern string) []text {
	b.t.Helper()
	re := regexp.MustCompile(pattern)
	return slices.DeleteFunc(b.drawn(), func(t text) bool { return !re.MatchString(t.Text) })
}

// requireOnScreen checks that there are elements for a selector, and that the reader sees all of them.
func (b *browser) requireOnScreen(selector string) {
	b.t.Helper()
	seen := get[[]bool](b, fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => {
		const r = e.getBoundingClientRect();
		return [r.top + 2, r.bottom - 2].every(y => e.contains(document.elementFromPoint(r.x + r.width / 2, y)));
	})`, selector))
	require.NotEmpty(b.t, seen, selector)
	require.NotContains(b.t, seen, false, "%s is not on the screen", selector)
}

func (b *browser) scheme(name string) {
	b.do(chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := cdp.Call(ctx, target, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name}}})
		return err
	}))
	b.settle()
}

// click clicks the button with a text.
func (b *browser) click(text string) {
	b.t.Helper()
	b.do(chromedp.Click(fmt.Sprintf(`//button[normalize-space(.)=%q]`, text)))
	b.settle()
}

// screenshot writes a picture of the window, if the flag is set.
func (b *browser) screenshot(name string) {
	if *screenshots == "" {
		return
	}
	data, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	require.NoError(b.t, err)
	require.NoError(b.t, os.WriteFile(filepath.Join(*screenshots, name+".png"), data, 0o666))
}

func TestFailureWithoutReplayCommand(t *testing.T) {
	run := results.Run{Suite: "s", Scenario: "A", Signature: "a", Failure: &outcome.Failure{Property: outcome.OneVote}}
	b := openLines(t, t.TempDir(), []results.Line{{Run: &run}})
	require.Contains(t, get[string](b, `document.querySelector("main").innerText`), string(outcome.OneVote))
}
