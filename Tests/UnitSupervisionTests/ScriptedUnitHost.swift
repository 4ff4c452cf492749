import GuardProtocol
import UnitSupervision

/// A wrapper and its member. Jobs end at once, unless a test says otherwise.
struct ScriptedUnitHost: UnitHost {
  var snapshot = UnitSnapshot(units: [.init("db", .inactive), .init("db@main", .inactive)])
  var memberProcesses: [Int32]? = []
  var isPermitted = false
  var isResponding = true
  var startsAs = UnitStatus.State.active
  /// The member's state after a stop job that leaves its processes. Nil for a clean stop.
  var lingersAs: UnitStatus.State?
  var isKillable = true
  var pending: SystemdRequest?
  var requests = 0
  var pin = StoredUnitPin.absent
  var pinError: String?
  private var starts: Int32 = 0

  var member: UnitStatus {
    get { snapshot.units[1] }
    set { snapshot.units[1] = newValue }
  }

  mutating func startMember() {
    starts += 1
    (member.state, member.job) = (startsAs, startsAs == .activating ? .start : nil)
    (member.invocation, member.mainProcess) = ("run \(starts)", 100 + starts)
    memberProcesses = [100 + starts]
  }

  mutating func endMember(_ state: UnitStatus.State, job: UnitStatus.Job? = nil) {
    (member.state, member.job, member.mainProcess, memberProcesses) = (state, job, nil, [])
  }

  mutating func perform(_ request: SystemdRequest) -> UnitSnapshot? {
    guard isResponding else { return nil }
    if request == .start, isPermitted, snapshot.jobError == nil {
      snapshot.units[0].state = .active
      if startsAs != .inactive, member.state != .active { startMember() }
    } else if case .stop = request {
      snapshot.units[0].state = .inactive
      if let lingersAs {
        (member.state, member.job) = (lingersAs, nil)
      } else {
        endMember(.inactive)
      }
    }
    return snapshot
  }

  mutating func submit(_ request: SystemdRequest) {
    precondition(pending == nil, "two requests are in progress")
    (pending, requests) = (request, requests + 1)
  }

  mutating func setPermit(_ isPermitted: Bool) -> String? {
    self.isPermitted = isPermitted
    return nil
  }

  func storedPin() -> StoredUnitPin { pin }

  mutating func storePin(_ record: PinRecord?) -> String? {
    if pinError == nil { pin = record.map(StoredUnitPin.present) ?? .absent }
    return pinError
  }

  func processes(of unit: UnitStatus) -> [Int32]? {
    unit.name == member.name ? memberProcesses : []
  }

  mutating func kill(_ unit: UnitStatus) {
    if isKillable, unit.name == member.name { memberProcesses = [] }
  }

  func log(_ line: String) {}
}
