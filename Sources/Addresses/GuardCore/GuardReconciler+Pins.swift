import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes

// A pinned address has neither a lifetime nor a fence, and its channel outlives kvnode.
//
// Invariant: the record exists whenever the kernel would keep the address. It is written first and
// removed last, so after a crash in between, the next guard restores the pin and reports it.
extension GuardReconciler {
  /// Returns the rejection, if any.
  func pin(_ channel: GuardChannel, as wanted: GuardPin) -> String? {
    guard !channel.isVIP else { return "only a service address can be pinned" }
    guard channel.election == nil else { return "its hosts elect its holder" }
    guard let lease = channel.lease, lease.isPinned || lease.term == wanted.term,
      lease.unconfirmed == nil, kernel.now() < lease.until
    else { return "this host has no lease on \(channel.addresses[0])" }
    do throws(HostNetworkError) { try store(wanted, of: channel) } catch { return "\(error)" }
    let isNew = !lease.isPinned
    (lease.pin, lease.term, lease.until) = (wanted, wanted.term, .distantFuture)
    if !wanted.isForced { channels.record(wanted.term, of: channel) }
    guard isNew else { return lease.needsAdding ? channel.health.suspension?.reason : nil }
    channel.releaseNotice = nil
    rejectUpdate(of: channel, because: "the address has been pinned")
    relay.resume(channel.addresses)
    // Pin the address before lifting its fence: after a crash, cleanup lifts it for a pinned one.
    defer {
      rules.scheduleUpdate()
      reconcileRules()
    }
    do throws(HostNetworkError) { try addAddresses(of: channel, under: lease) } catch {
      lease.needsAdding = true
      suspend(channel, because: error.description)
      return error.description
    }
    return nil
  }

  /// Turns the pin into a lease that ends at `until`, or returns why the pin stays. A host that
  /// could not keep a lease loses the address.
  func unpin(_ channel: GuardChannel, to term: Term, until: Instant) -> String? {
    guard let lease = channel.lease, lease.isPinned else { return nil }
    guard kernel.now() < until else { return AddressClaimRejection.late.description }
    reconcileRules()
    let isUsable = usability(of: channel).status != .isFalse
    if isUsable, lease.isInherited || lease.awaitsForwarding { return "vipguard is restoring it" }
    var isLate = false
    // The fence is opened while it is still lifted, so that no packet meets it closed.
    let isOpen =
      isUsable
      && log.attempt { () throws(HostNetworkError) in
        isLate = try !rules.open(channel.addresses.map { ($0, until) }).isEmpty
      }
    guard !isLate else { return AddressClaimRejection.late.description }
    (lease.pin, lease.term, lease.until) = (nil, term, until)
    channels.record(term, of: channel)
    if isOpen {
      log.attempt { () throws(HostNetworkError) in try restoreExpiry(of: channel, lease) }
    }
    if lease.storedPin != nil { lose(channel, channel.hasCarrier ? .deleted : .carrier) }
    return nil
  }

  private func restoreExpiry(of channel: GuardChannel, _ lease: AddressLease)
    throws(HostNetworkError)
  {
    try rules.update(to: desiredRules)
    try addAddresses(of: channel, under: lease)
    // After the deadline, some addresses were skipped.
    guard kernel.now() < lease.until else { return }
    try kernel.storePinRecord(nil, of: channel.addresses[0])
    lease.storedPin = nil
  }

  func reportPin(of channel: GuardChannel, rejection: String?) {
    let record = channel.lease?.pin.map { self.record($0, of: channel) }
    send(.pinned(record, rejection: rejection), on: channel)
  }

  // MARK: Releasing

  func retirePin(of channel: GuardChannel, under lease: AddressLease) {
    releases.pinned.append(channel.addresses)
    observations.request()
    // An inherited pin may have no placements yet.
    for address in channel.addresses where !releases.addresses.contains(address) {
      formerHolds.insert(address, at: kernel.now())
      released.insert(
        address, on: nil, hasFlows: lease.translated.contains(address), wasHeld: true,
        fenceUntil: kernel.now() + Limits.balancerFenceDelay)
      releases.addresses.append(address)
    }
  }

  /// Fences the addresses again, and removes them from every interface. A closed fence alone would
  /// not do, because they never expire.
  func removePinned(_ addresses: [IPAddress]) throws(HostNetworkError) {
    rules.scheduleUpdate()
    reconcileRules()
    for copy in try kernel.observe().addresses
    where copy.isManaged && addresses.contains(copy.network.address) {
      try kernel.remove(copy.network.address, from: copy.link)
    }
  }

  // MARK: Records

  /// Keeps the load balancers in the record current. Each observation repeats a failed attempt.
  func updatePinRecord(of channel: GuardChannel) {
    guard let pin = channel.lease?.pin else { return }
    log.attempt { () throws(HostNetworkError) in try store(pin, of: channel) }
  }

  private func record(_ pin: GuardPin, of channel: GuardChannel) -> PinRecord {
    PinRecord(pin, of: channel.hello, forwarding: channel.forwarding)
  }

  private func store(_ pin: GuardPin, of channel: GuardChannel) throws(HostNetworkError) {
    let record = record(pin, of: channel)
    guard record != channel.lease?.storedPin else { return }
    try kernel.storePinRecord(record.bytes, of: record.address)
    channel.lease?.storedPin = record
  }

  // MARK: Adopting

  /// Makes a channel for each record of an earlier guard.
  func adoptPins() {
    var addresses: [IPAddress] = []
    (pinListingFailure, unreadablePins) = (nil, SortedMap())
    do throws(HostNetworkError) { addresses = try kernel.pinnedAddresses() } catch {
      pinListingFailure = "cannot tell which addresses are pinned: \(error)"
    }
    for address in addresses where channels[address]?.isPinned != true {
      do {
        try adopt(PinRecord(decoding: kernel.pinRecord(of: address)[...]), of: address)
      } catch {
        let advice = PinRecord.removalAdvice(for: address)
        unreadablePins[address] = "cannot read the pin of \(address): \(error); \(advice)"
      }
    }
    for line in unreadablePins.values { log.writeOnce(line) }
  }

  private func adopt(_ record: PinRecord, of address: IPAddress) throws(HostNetworkError) {
    let channel = GuardChannel(record.hello, isVIP: false, at: .detached)
    guard record.address == address, channel.addresses.allSatisfy({ channels[$0] == nil }) else {
      throw HostNetworkError("it names an address of another group")
    }
    let lease = AddressLease(record.pin.term, until: .distantFuture, at: kernel.now())
    (channel.phase, channel.forwarding, channel.isFenced) = (
      .holding(lease), record.forwarding, true
    )
    (lease.pin, lease.storedPin) = (record.pin, record)
    (lease.isInherited, lease.needsAdding) = (true, true)
    lease.translated = channel.translatedAddresses
    awaitForwarding(of: channel, installed: [])
    channels.insert(channel)
    rules.scheduleUpdate()
    log.write("\(channel.logPrefix)adopted the pin of term \(record.pin.term.number)")
  }

  /// Connects a handshake to the pin of its first address, and returns whether there is one. The
  /// pin keeps its group, because a kvnode that is replaying its log may name an outdated one.
  func attachToPin(_ new: GuardChannel) -> Bool {
    guard !new.isVIP, let channel = channels[new.addresses[0]],
      channel.endpoint == .detached, channel.addresses[0] == new.addresses[0]
    else { return false }
    attach(channel, to: new)
    reportPin(of: channel, rejection: nil)
    return true
  }

  /// Why the channel's addresses may have a pin that this guard could not read.
  func unknownPin(on channel: GuardChannel) -> String? {
    channel.addresses.compactMap { unreadablePins[$0] }.first
      ?? (channel.isVIP ? nil : pinListingFailure)
  }

  /// Describes a pinned address without a record, which is another guard's or has lost its record.
  /// One that appears behind an existing fence is a foreign copy like any other, and stays fenced.
  func foreignPin(on channel: GuardChannel) -> String? {
    guard !channel.isFenced else { return nil }
    return channel.addresses.first {
      host.interfaceAddresses(matching: $0).contains(where: \.isPinned)
    }.map {
      "\($0) is pinned on this host, but not by this vipguard; \(PinRecord.removalAdvice(for: $0))"
    }
  }
}
