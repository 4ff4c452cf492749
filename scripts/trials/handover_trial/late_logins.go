package main

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/stats"
)

// A drain waits no longer than this, so a slower login cannot explain a pause.
const drainTimeout = time.Second

// loginMonitor times a login of etcd's client that races with the start of a drain.
//
// A node finishes its pending password checks before it pauses the VIP's clients. A login that
// arrives just too late for that must not fail either, so all clients wait for its password check.
type loginMonitor struct {
	mutex sync.Mutex
	// When each unanswered login was sent.
	pending     map[*stats.RPCTagInfo]time.Time
	expectsLate bool
	late        timeRange
}

func newLoginMonitor() *loginMonitor {
	return &loginMonitor{pending: map[*stats.RPCTagInfo]time.Time{}}
}

// timeLateLogin times the first successful login during a handover, unless one is pending
// beforehand: the node can wait for that one without a pause.
func (m *loginMonitor) timeLateLogin(handOver func()) {
	m.mutex.Lock()
	m.expectsLate = len(m.pending) == 0
	m.mutex.Unlock()
	handOver()
	m.mutex.Lock()
	m.expectsLate = false
	m.mutex.Unlock()
}

// lateLoginSince returns how much of the last late login lies after `start`.
func (m *loginMonitor) lateLoginSince(start time.Time) time.Duration {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.late.lengthAfter(start)
}

type loginKey struct{}

func (m *loginMonitor) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	if info.FullMethodName != "/etcdserverpb.Auth/Authenticate" {
		return ctx
	}
	return context.WithValue(ctx, loginKey{}, info)
}

func (m *loginMonitor) HandleRPC(ctx context.Context, event stats.RPCStats) {
	login, isLogin := ctx.Value(loginKey{}).(*stats.RPCTagInfo)
	if !isLogin {
		return
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	switch event := event.(type) {
	case *stats.OutPayload:
		// Not stats.Begin: the wait for a connection is an effect of the pause.
		m.pending[login] = event.SentTime
	case *stats.End:
		if m.expectsLate && event.Error == nil {
			m.recordLateLogin(event.EndTime)
		}
		delete(m.pending, login)
	}
}

// recordLateLogin counts from the oldest pending login, because they share one password check.
func (m *loginMonitor) recordLateLogin(end time.Time) {
	m.expectsLate, m.late = false, timeRange{end, end}
	for _, sent := range m.pending {
		if sent.Before(m.late.start) && end.Sub(sent) <= drainTimeout {
			m.late.start = sent
		}
	}
}

func (m *loginMonitor) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context {
	return ctx
}

func (m *loginMonitor) HandleConn(context.Context, stats.ConnStats) {}
