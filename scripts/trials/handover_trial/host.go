package main

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// A stop takes at most the bounded drains of the VIP and of the node's own listeners.
const stopTimeout = 10 * time.Second

// host is a network namespace of the lab; TestNetworkTopology.swift defines names and addresses.
type host struct {
	id          int
	node, guard *daemon
}

// adoptHost stops the daemons that the lab started. As children of this process they can be given
// further flags, and their exit status is known.
func adoptHost(id int, nodeFlags ...string) *host {
	log, err := os.Create(fmt.Sprintf("%s/h%d.log", *logDirectory, id))
	must(err, "create a log")
	unprivileged := []string{"setpriv", "--bounding-set=-all", "--inh-caps=-all", "--no-new-privs"}
	h := &host{id, adoptDaemon(id, "kvnode", log, unprivileged...), adoptDaemon(id, "vipguard", log)}
	h.node.arguments = append(h.node.arguments, nodeFlags...)
	return h
}

func (h *host) endpoint() string { return fmt.Sprintf("10.77.0.1%d:7379", h.id) }

func (h *host) start(nodeFlags ...string) {
	h.guard.start()
	h.node.start(nodeFlags...)
}

// restart stops both daemons in the order of a package upgrade or a reboot.
func (h *host) restart(nodeFlags ...string) {
	h.node.stop()
	h.guard.stop()
	h.start(nodeFlags...)
}

// disconnect silences the host without a loss of carrier, to which it would react.
func (h *host) disconnect() { h.configurePorts("nomaster", "nomaster") }

func (h *host) reconnect() { h.configurePorts("master public", "master private") }

func (h *host) configurePorts(public, private string) {
	ip("quoin-sw", "link set pub-h%d %s\nlink set priv-h%d %s", h.id, public, h.id, private)
}

// ip runs the commands of ip(8), one a line, in a network namespace.
func ip(namespace, format string, arguments ...any) {
	command := exec.Command("ip", "-n", namespace, "-batch", "-")
	command.Stdin = strings.NewReader(fmt.Sprintf(format+"\n", arguments...))
	output, err := command.CombinedOutput()
	must(err, fmt.Sprintf("ip in %s: %s", namespace, output))
}

type daemon struct {
	name      string
	arguments []string
	log       *os.File
	running   *exec.Cmd
}

func adoptDaemon(host int, program string, log *os.File, wrapper ...string) *daemon {
	name := fmt.Sprintf("h%d/%s", host, program)
	text, err := os.ReadFile(fmt.Sprintf("%s/%s.pid", *labDirectory, name))
	must(err, "find "+name)
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	must(err, "find "+name)
	commandLine, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	must(err, "find "+name)
	must(syscall.Kill(pid, syscall.SIGKILL), "kill "+name)
	must(eventually(func() error {
		if syscall.Kill(pid, 0) == nil {
			return fmt.Errorf("process %d still runs", pid)
		}
		return nil
	}), "kill "+name)
	arguments := append([]string{"netns", "exec", fmt.Sprint("quoin-h", host)}, wrapper...)
	own := strings.Split(strings.TrimSuffix(string(commandLine), "\x00"), "\x00")
	return &daemon{name: name, arguments: append(arguments, own...), log: log}
}

// start does nothing if the daemon is running.
func (d *daemon) start(flags ...string) {
	if d.running != nil {
		return
	}
	d.running = exec.Command("ip", append(d.arguments, flags...)...)
	d.running.Stdout, d.running.Stderr = d.log, d.log
	must(d.running.Start(), "start "+d.name)
}

func (d *daemon) stop() {
	process := d.running.Process
	must(process.Signal(syscall.SIGTERM), "stop "+d.name)
	defer time.AfterFunc(stopTimeout, func() { process.Kill() }).Stop()
	must(d.running.Wait(), fmt.Sprintf("stop %s cleanly within %v", d.name, stopTimeout))
	d.running = nil
}

func (d *daemon) kill() {
	must(d.running.Process.Kill(), "kill "+d.name)
	d.running.Wait()
	d.running = nil
}
