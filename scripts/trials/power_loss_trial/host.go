package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
)

// A machine: an address, a disk, and the processes that use it.
type host struct {
	id      int
	address string
	root    string
	disk    *disk
	mount   *mount
	log     *os.File
	outage  atomic.Pointer[outage]
	// kvnode's arguments. Nil until the node is installed, after which it starts at every boot.
	node        []string
	nodeStopped atomic.Bool

	mutex     sync.Mutex
	isOff     bool
	processes map[*os.Process]bool
	running   sync.WaitGroup
}

var errNoPower = errors.New("the host has no power")

// Returns hosts with empty disks.
func newHosts(count int) (hosts []*host) {
	for id := 1; id <= count; id++ {
		h := &host{
			id: id, address: fmt.Sprintf("10.99.0.%d", id), root: fmt.Sprintf("/run/h%d", id),
			disk: newDisk(), processes: map[*os.Process]bool{},
			log: must(os.Create(fmt.Sprintf("%s/h%d.log", *logDirectory, id))),
		}
		check(os.MkdirAll(h.root, 0o755))
		h.boot()
		hosts = append(hosts, h)
	}
	return hosts
}

func discard(hosts []*host) {
	for _, h := range hosts {
		h.switchOff()
		h.unmount()
		h.log.Close()
	}
}

func (h *host) String() string { return fmt.Sprintf("h%d", h.id) }

func (h *host) boot() {
	h.mutex.Lock()
	h.isOff = false
	h.mutex.Unlock()
	h.mount = mountDisk(h.disk, h.root, func(isLogIO bool) bool {
		if planned := h.outage.Load(); planned != nil {
			planned.countChange(isLogIO)
		}
		return h.hasPower()
	})
}

func (h *host) hasPower() bool {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return !h.isOff
}

// The processes are killed before any of them can see the disk fail.
func (h *host) switchOff() {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.isOff = true
	for process := range h.processes {
		_ = process.Kill()
	}
}

func (h *host) unmount() {
	h.running.Wait()
	check(h.mount.server.Unmount())
}

func (h *host) spawn(command *exec.Cmd) bool {
	spawning.Lock()
	defer spawning.Unlock()
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.isOff {
		return false
	}
	check(command.Start())
	h.processes[command.Process] = true
	h.running.Add(1)
	return true
}

// Runs a program to its end.
func (h *host) execute(output io.Writer, program string, arguments ...string) error {
	fmt.Fprintln(h.log, "#", program, strings.Join(arguments, " "))
	command := exec.Command(program, arguments...)
	command.Stdout, command.Stderr = output, output
	if !h.spawn(command) {
		return errNoPower
	}
	defer h.running.Done()
	err := command.Wait()
	h.mutex.Lock()
	defer h.mutex.Unlock()
	delete(h.processes, command.Process)
	if err != nil && h.isOff {
		return errNoPower
	}
	return err
}

// Returns kvctl's output, which is also part of an error.
func (h *host) kvctl(arguments ...string) (string, error) {
	return h.kvctlWatchedBy(io.Discard, arguments...)
}

func (h *host) kvctlWatchedBy(watcher io.Writer, arguments ...string) (string, error) {
	var output bytes.Buffer
	err := h.execute(io.MultiWriter(&output, h.log, watcher), "kvctl", arguments...)
	if err != nil {
		err = fmt.Errorf("%v: kvctl %s: %w: %s", h, strings.Join(arguments, " "), err, &output)
	}
	return output.String(), err
}

// Does nothing if the node is not installed.
func (h *host) startNode() {
	if h.node == nil {
		return
	}
	h.nodeStopped.Store(false)
	// Counted here, so that the node cannot outlive this boot by starting late.
	h.running.Add(1)
	go func(arguments []string) {
		defer h.running.Done()
		h.nodeStopped.Store(h.execute(h.log, "kvnode", arguments...) != errNoPower)
	}(h.node)
}
