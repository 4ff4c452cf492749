import BinaryCodec
import Determinism
import GuardProtocol
import NetworkTypes

// Scanning a holder's connections, and copying those that another holder could not compute.
extension GuardReconciler {
  /// Takes one step of a pass: first the kernel's scan, then the sending of its results.
  func advanceScan() {
    let start = kernel.now()
    if !scans.isInPass {
      // A scan that began before the flows were restored would erase the standbys' copies.
      let holders = channels.all.filter { $0.lease?.isForwarding == true }
      for channel in holders { channel.lease?.isCoveredByFlowScan = true }
      scans.beginPass(at: start, repeats: !holders.isEmpty)
    }
    var isScanned = true
    if pendingScans.isEmpty { isScanned = scanKernel() } else { publishScans() }
    scans.recordStep(from: start, to: kernel.now(), isLast: isScanned && pendingScans.isEmpty)
  }

  /// Returns whether the kernel's part of the pass has ended.
  private func scanKernel() -> Bool {
    var results = SortedMap<IPAddress, FlowScan>()
    var failure = "the kernel does not have its rules"
    do throws(HostNetworkError) {
      guard let found = try kernel.scanFlows() else { return false }
      for scan in found { results[scan.address] = scan }
    } catch {
      failure = error.description
    }
    for channel in channels.all where channel.lease?.isCoveredByFlowScan == true {
      if let result = results[channel.addresses[0]] {
        pendingScans.append(PendingScan(channel: channel, result: result))
        continue
      }
      channel.lease?.traffic = nil
      reportBackends(of: channel)
      reportFlowCopy("cannot read the load balancer's connections: \(failure)", on: channel)
    }
    return true
  }

  /// Sends at most one chunk with flows, so that no renewal queues up after a large copy.
  private func publishScans() {
    let end = kernel.now() + Limits.timeSlice
    defer { if pendingScans.isEmpty { pendingScans = [] } }
    while var pending = pendingScans.popFirst() {
      let (channel, scan) = (pending.channel, pending.result)
      guard let lease = channel.lease, lease.isCoveredByFlowScan else { continue }
      if pending.nextChunk == 0 { report(scan, on: channel) }
      let chunk = FlowChunk(pending.nextChunk, of: scan.overrides, copy: scans.beganAt.nanoseconds)
      lease.emptyFlowCopyCount = chunk.flows.isEmpty ? lease.emptyFlowCopyCount + 1 : 0
      if lease.emptyFlowCopyCount <= Limits.emptyCopyRepeats {
        let bytes = chunk.bytes
        send(.flows(bytes), on: channel)
        store(chunk, encoded: bytes, of: channel)
      }
      pending.nextChunk += 1
      if !chunk.isLast { pendingScans.insert(pending, at: pendingScans.startIndex) }
      if !chunk.flows.isEmpty || kernel.now() >= end { return }
    }
  }

  private func report(_ scan: FlowScan, on channel: GuardChannel) {
    channel.lease?.traffic = (scan.backends, scans.beganAt)
    channel.health.reportedBackends = []
    reportBackends(of: channel)
    let overflows = scan.omitted > 0 || scan.overrides.count > GuardProtocol.Limits.copiedFlows
    let problem =
      "too many connections predate a backend change to copy them all to the standbys; "
      + "a failover breaks the rest, so let them end before you move the address"
    reportFlowCopy(overflows ? problem : nil, on: channel)
  }

  func reportFlowCopy(_ problem: String?, on channel: GuardChannel) {
    guard problem != channel.health.reportedCopyProblem else { return }
    channel.health.reportedCopyProblem = problem
    send(.flowCopyProblem(problem), on: channel)
  }

  /// Sends the observations that have changed, with the traffic from the latest scan.
  func reportBackends(of channel: GuardChannel) {
    let scan = channel.lease?.traffic
    var rules = channel.health.backends
    for rule in rules.indices {
      let counted = scan?.backends.filter { $0.listener == rules[rule].first?.listener } ?? []
      for (index, seen) in rules[rule].enumerated() {
        rules[rule][index].traffic = counted.first { $0.backend == seen.backend }?.traffic
      }
    }
    for backends in rules where !channel.health.reportedBackends.contains(backends) {
      send(.backends(backends, at: scan?.at ?? kernel.now()), on: channel)
    }
    channel.health.reportedBackends = rules
  }

  /// Stores a chunk of the holder's connections on a standby. An invalid chunk is another host's
  /// error, so it does not end the channel.
  func receiveFlows(_ bytes: [UInt8], on channel: GuardChannel) {
    guard !channel.isVIP, channel.lease == nil else { return }
    do throws(BinaryDecodingError) {
      store(try FlowChunk(decoding: bytes[...]), encoded: bytes, of: channel)
    } catch {
      log.writeOnce(
        "\(channel.logPrefix)cannot read the holder's connections: \(error); "
          + "run the same version of vipguard on all hosts")
    }
  }

  private func store(_ chunk: FlowChunk, encoded: [UInt8], of channel: GuardChannel) {
    if flowCopies.add(chunk, encoded: encoded, of: channel.addresses[0], at: kernel.now()) {
      return
    }
    log.writeOnce(
      "\(channel.logPrefix)the copies of connections exceed \(Limits.flowCopyBytes >> 20) MiB; "
        + "a failover may break those that predate a backend change")
  }

  /// Restores one chunk. A failure costs only those connections, and never the address.
  func restoreFlows(of channel: GuardChannel, under lease: AddressLease) {
    guard let bytes = lease.unrestored.popFirst(), let chunk = try? FlowChunk(decoding: bytes[...])
    else { return }
    let (address, start) = (channel.addresses[0], kernel.now())
    let listeners = lease.forwarding.map(\.listener)
    let flows = chunk.flows.filter {
      listeners.contains($0.listener) && $0.client.family == address.family
        && channels.allows($0.backend, on: channel)
    }
    log.attempt { () throws(HostNetworkError) in try kernel.restoreFlows(flows, of: address) }
    lease.restoreDeadline = min(lease.restoreDeadline, start + Limits.restoreTimeout)
    guard kernel.now() >= lease.restoreDeadline, !lease.unrestored.isEmpty else { return }
    lease.unrestored = []
    log.write("\(channel.logPrefix)restoring connections took too long; the rest may be reset")
  }
}
