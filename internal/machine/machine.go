package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/labrpc"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// Config describes the machines of a run.
type Config struct {
	// Servers is the number of machines for servers. One more machine follows them, for the clients.
	Servers int
	Seed    uint64
	// Date is what all wall clocks show at the start.
	Date time.Time
	// Timeout is the real time that a step may take. It also limits CPU time; see cpu.go.
	Timeout time.Duration
	// Contents means that messages in the trace have the beginning of their data.
	Contents bool
	// Decode is [programiface.Program.Decode], and Members are the servers of the cluster at the start.
	Decode  func(*programiface.Wire) error
	Members raftiface.Membership
	// LogsCalls means that supervisors report each system call. See [Cluster.Calls].
	LogsCalls bool
}

// A Cluster has the machines of a run. Its methods and theirs are safe for concurrent use.
type Cluster struct {
	config Config
	temp   process.Temp

	mu       sync.Mutex // guards all machines; it is not held during the functions of [Events]
	net      *labrpc.Network
	machines []*Machine
	limits   map[string]protocol.Harm
	calls    []Call
	decoding *decoding
	refusals map[refusal]time.Duration // the latest time of each
	missed   string                    // see [Cluster.MissedPowerLoss]
	isClosed bool

	clientDialedAt time.Duration   // see [Cluster.ClientDialedAt]
	clientPorts    map[uint16]bool // the TCP ports of servers that the clients have dialed
	serverPorts    map[uint16]bool // the TCP ports on which a server has ever listened
}

// NewCluster returns machines with empty disks. Call it outside of a bubble, and close the cluster after the run.
func NewCluster(config Config) (*Cluster, error) {
	process.OnPermanentThread(func() {}) // starts its thread outside of the bubble
	temp, err := process.NewTempIn(roomyMemory(), "raftcheck-")
	if err != nil {
		if temp, err = process.NewTemp("raftcheck-"); err != nil {
			return nil, err
		}
	}
	base, err := filepath.EvalSymlinks(temp.Dir)
	if err != nil {
		return nil, err
	}
	c := &Cluster{
		config: config, temp: temp, decoding: newDecoding(config),
		limits: map[string]protocol.Harm{}, refusals: map[refusal]time.Duration{},
		clientPorts: map[uint16]bool{}, serverPorts: map[uint16]bool{},
	}
	for i := range config.Servers + 1 {
		const length = 64 // Paths of another length would move the objects in the heap of a process.
		c.machines = append(c.machines, &Machine{
			cluster: c, number: i, rand: rand.New(rand.NewPCG(config.Seed, 0x3ac41e+uint64(i))),
			clock: clock{wall: config.Date.UnixNano(), percent: 100}, syncTime: defaultSyncTime,
			files: newFiles(fmt.Sprintf("%s/%0*d", base, max(2, length-len(base)), i)),
		})
	}
	return c, nil
}

// Close ends all processes, and removes their files. The bubble of an abandoned run may go on after it.
func (c *Cluster) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isClosed = true
	for _, m := range c.machines {
		if in := m.instance; in != nil {
			in.hasEnded, in.pending, m.instance = true, nil, nil
			in.process.close()
		}
	}
	return c.temp.Remove()
}

// Machine returns the machine with a number.
func (c *Cluster) Machine(number int) *Machine { return c.machines[number] }

// Limits returns a sentence about each limit of the simulation that a program has reached.
func (c *Cluster) Limits() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.limits))
}

// MissedPowerLoss returns why a power loss has left the files as they were, or "" if none has.
func (c *Cluster) MissedPowerLoss() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.missed
}

// Host returns the IPv4 address of the machine with a number.
func Host(number int) string { return addressOf(protocol.FirstAddress + int64(number)).String() }

func addressOf(ip int64) netip.Addr {
	return netip.AddrFrom4([4]byte{byte(ip >> 24), byte(ip >> 16), byte(ip >> 8), byte(ip)})
}

// hostsFile returns the content of /etc/hosts.
func (c *Cluster) hostsFile() []byte {
	text := []byte("127.0.0.1 localhost\n")
	for i := range c.machines {
		text = fmt.Appendf(text, "%s server%d\n", Host(i), i)
	}
	return text
}

// A Machine has an address, clocks and a disk, and runs one process at a time.
type Machine struct {
	cluster  *Cluster
	number   int
	rand     *rand.Rand
	clock    clock
	files    *files
	syncTime time.Duration
	isFull   bool
	starts   int
	instance *instance      // or nil
	killed   []*labrpc.Node // of the processes that have ended since the last power loss
	scratch  scratch

	cpuTime           time.Duration // of all its processes
	busiest           string        // the command line of a native program's busiest process
	hasAcceptedClient bool
	probes            []string // the [protocol.Probed] limits since a process last listened or dialed
}

// defaultSyncTime is the longest time of most syncs. It is that of an SSD.
const defaultSyncTime = 2 * time.Millisecond

// A Command describes a process.
type Command struct {
	// Path is that of a program from [Build], and Args include its name.
	Path      string
	Args, Env []string
	// Files are put on the disk before the first start.
	Files map[string]string
	// Dir is the current directory. "" means the machine's own.
	Dir string
	// Environ has further variables, which only os.Getenv finds. They do not change the order of goroutines.
	Environ []string
	// IsNative means that Path is any executable, which runs under a supervisor. HasControl gives it a socket for
	// [Machine.Send], as the descriptor [supervisor.Control].
	IsNative, HasControl bool
}

// Events receive what a process does. They are called at the instant of a step, and may use the machine. All are
// required.
type Events struct {
	// Printed gets each line of the output.
	Printed func(line string)
	// Changing is called before the disk gets a change, and Syncing and Synced around a sync. The process waits in
	// this system call if one of them ends it.
	Changing, Syncing, Synced func()
	// Affected is called when a fault of the disk or a delay of a lock takes effect.
	Affected func()
	// Received gets data from the socket [protocol.Control].
	Received func(data []byte)
	// Exited is called if the process ends by itself. The function must call [Machine.Kill] or [Machine.LosePower].
	Exited func(Exit)
}

// Start starts a process. The node is its connection to the network, and net is the same for all machines.
func (m *Machine) Start(net *labrpc.Network, node *labrpc.Node, command Command, events Events) error {
	defer m.lock()()
	if m.cluster.net = net; m.cluster.isClosed {
		return errors.New("the run has ended")
	}
	if m.starts++; !m.files.isInstalled {
		m.files.isInstalled = true
		if err := m.files.install(command.Files, m.wall()); err != nil {
			return err
		}
	}
	if err := m.files.mount(); err != nil {
		return err
	}
	start := startBuilt
	if command.IsNative {
		start = startSupervisor
	}
	p, err := start(command, m.rand.Uint64(), m.files.dir)
	if err != nil {
		return fmt.Errorf("start %s: %w", command.Path, err)
	}
	m.clock.boot(net.Now())
	m.scratch.restart(net.Now())
	m.instance = newInstance(m, p, node, events)
	const firstProcess = 5_000_000 // Linux has no such process.
	m.instance.tell(protocol.Record{
		Kind: protocol.Setup, A: int64(m.number), B: int64(len(m.cluster.machines)), C: int64(firstProcess + m.starts),
		Data: m.cluster.hostsFile(),
	})
	if m.tellDisk(); m.cluster.config.LogsCalls {
		m.tell(protocol.Record{Kind: protocol.LogCalls})
	}
	return nil
}

// startBuilt starts a program from [Build].
func startBuilt(command Command, seed uint64, root string) (*osProcess, error) {
	env := []string{
		fmt.Sprintf("%s=%016x", protocol.Variable, seed), "GOMAXPROCS=1",
		"GODEBUG=" + strings.Join(append(valuesOf("GODEBUG", command.Env), "netdns=go"), ","),
	}
	defaults := []string{"GOGC=400", "TZ=UTC", "HOME=" + protocol.RootPath, "TMPDIR=" + protocol.RootPath}
	defaults = append(defaults, fmt.Sprint("GOMEMLIMIT=", MostMemory*3/4))
	env = slices.Concat(env, command.Env, defaults) // The first value of a variable counts.
	return startProcess(command, env, root)
}

// valuesOf returns the values that a variable has in an environment.
func valuesOf(name string, env []string) (values []string) {
	for _, variable := range env {
		if value, ok := strings.CutPrefix(variable, name+"="); ok {
			values = append(values, value)
		}
	}
	return values
}

func (m *Machine) lock() (unlock func()) {
	m.cluster.mu.Lock()
	return m.cluster.mu.Unlock
}

// wall returns what the wall clock shows.
func (m *Machine) wall() time.Time {
	_, wall := m.clock.read(m.cluster.net.Now())
	return time.Unix(0, wall)
}

// tell gives a record to the process, if there is one.
func (m *Machine) tell(r protocol.Record) {
	if m.instance != nil {
		m.instance.tell(r)
	}
}

// Kill ends the process like kill -9. The kernel keeps what the process has written, and closes its connections.
func (m *Machine) Kill() {
	defer m.lock()()
	if in := m.instance; in != nil {
		in.finishWrites()
		in.end()
		in.releaseConnections()
		m.files.disk.Kill()
	}
}

// LosePower ends the process, and destroys some of the changes that it has not synced. If the simulated disk has not
// seen all changes, the files stay as they are, and [Cluster.MissedPowerLoss] says so.
func (m *Machine) LosePower() []disk.Loss {
	defer m.lock()()
	if in := m.instance; in != nil {
		in.end()
	}
	m.forgetConnections()
	if missed := m.files.missed; missed != "" {
		m.cluster.missed = missed
		return nil
	}
	m.files.isStale = true
	return m.files.disk.PowerLoss(m.rand)
}

// Wipe gives the machine a new disk, and reboots it. No process may run.
func (m *Machine) Wipe() {
	defer m.lock()()
	m.forgetConnections()
	m.files, m.isFull = newFiles(m.files.dir), false
	m.scratch.synced = nil
}

// SyncDisk syncs all files, as the command sync does. No process may run.
func (m *Machine) SyncDisk() {
	defer m.lock()()
	m.files.disk.SyncAll()
}

// Terminate sends SIGTERM.
func (m *Machine) Terminate() {
	defer m.lock()()
	m.tell(protocol.Record{Kind: protocol.Signal, A: int64(syscall.SIGTERM)})
}

// Pause stops the process for d, like SIGSTOP. Its clocks go on. When it continues, it finds its timers and its
// packets at once.
func (m *Machine) Pause(d time.Duration) {
	defer m.lock()()
	if in := m.instance; in != nil {
		in.pausedUntil = max(in.pausedUntil, m.cluster.net.Now()+d+latency)
	}
}

// SetSyncTime makes each sync take up to d. 0 means the usual time.
func (m *Machine) SetSyncTime(d time.Duration) {
	defer m.lock()()
	m.syncTime = max(d, defaultSyncTime)
	m.tellDisk()
}

// SetFull says whether the disk is full. Then calls that need space fail with ENOSPC.
func (m *Machine) SetFull(isFull bool) {
	defer m.lock()()
	m.isFull = isFull
	m.tellDisk()
}

func (m *Machine) tellDisk() {
	r := protocol.Record{Kind: protocol.SetDisk, A: int64(m.syncTime)}
	if m.isFull {
		r.B = 1
	}
	m.tell(r)
}

// FailDisk makes the k-th write or sync of the process from now fail with EIO. 0 means none.
func (m *Machine) FailDisk(k int) {
	defer m.lock()()
	m.tell(protocol.Record{Kind: protocol.FailDisk, A: int64(k)})
}

// DiskErrors reports whether a fault has made a call of the running process fail, and whether one was a sync.
func (m *Machine) DiskErrors() (failed, inSync bool) {
	defer m.lock()()
	if in := m.instance; in != nil {
		return in.exit.DiskFailed, in.exit.SyncFailed
	}
	return false, false
}

// StallLocks delays one lock in n by up to longest, at some places in the code. With n = 0, no lock is delayed.
func (m *Machine) StallLocks(n int, longest time.Duration, seed uint64) {
	defer m.lock()()
	m.tell(protocol.Record{Kind: protocol.Stall, A: int64(n), B: int64(longest), C: int64(seed)})
}

// SetClock moves the wall clock, and sets the speed of both clocks in percent.
func (m *Machine) SetClock(jump time.Duration, percent int) {
	defer m.lock()()
	m.clock.change(m.cluster.net.Now(), jump, int64(percent))
	if m.instance != nil {
		m.instance.wake()
	}
}

// Send writes data to the socket [protocol.Control] of the process.
func (m *Machine) Send(data []byte) {
	defer m.lock()()
	m.tell(protocol.Record{Kind: protocol.Data, Data: data})
}

// Stacks returns the stacks of all goroutines, or "" if no process runs. It needs an instant of its own.
func (m *Machine) Stacks() string {
	defer m.lock()()
	in := m.instance
	if in == nil {
		return ""
	}
	in.tell(protocol.Record{Kind: protocol.AskStacks})
	in.step()
	return withNames(in.stacks)
}

// Archive returns the files in the machine's directory as a .tar.gz.
func (m *Machine) Archive() ([]byte, error) {
	defer m.lock()()
	return archive(os.DirFS(m.files.dir).(fs.ReadLinkFS))
}
