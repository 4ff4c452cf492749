/// Every exemption of the trials that run real processes, whether in Swift, Go or Python.
///
/// Two holders of an address are never excused. The first two cases excuse a unit's processes on a
/// host that has lost the address and cannot stop them.
package enum LiveExemption: String, Exemption {
  // scripts/trials/runbook
  case unitOnThawedHost = "unit-on-thawed-host"
  case unitUnderPausedSystemd = "unit-under-paused-systemd"
  case requestDuringUnitRestart = "request-during-unit-restart"
  // faultlab failover
  case repeatedTransfer = "repeated-transfer"
  // faultlab addresses faults
  case faultWithoutAddress = "fault-without-address"
  case connectionUnderSeveralFaults = "connection-under-several-faults"
  // faultlab addresses hosts
  case pathCutByFault = "path-cut-by-fault"
  case directModeContainer = "direct-mode-container"
  case laggingAddressStatus = "lagging-address-status"
  case missingAddressStatus = "missing-address-status"

  // faultlab live
  case ineffectiveFault = "ineffective-fault"
  case wipeAfterTruncation = "wipe-after-truncation"
  case lateRequestAfterFaults = "late-request-after-faults"
  case unverifiedReadiness = "unverified-readiness"
  case readinessOfOtherVersion = "readiness-of-other-version"
  case lateFaultTolerance = "late-fault-tolerance"
  case leaseExpiryAfterOutage = "lease-expiry-after-outage"
  // scripts/trials/handover
  case pauseInDiskStall = "pause-in-disk-stall"
  case pauseInLateLogin = "pause-in-late-login"
  case pauseWithStuckClients = "pause-with-stuck-clients"
  case writeAtCrashedVIP = "write-at-crashed-vip"

  package var reason: String {
    switch self {
    case .unitOnThawedHost:
      "A frozen host can stop its unit only after the thaw. Counts milliseconds of overlap."
    case .unitUnderPausedSystemd:
      "A resumed systemd runs ExecStop= after the takeover. Counts overlapping samples of 10 ms."
    case .requestDuringUnitRestart:
      "Requests to a managed unit fail while it stops on one host and starts on the next."
    case .repeatedTransfer:
      "A transfer fails if the successor's sync outlasts the election timeout."
    case .faultWithoutAddress:
      "A health check that times out under load can move the victim's address before the fault."
    case .connectionUnderSeveralFaults:
      "With two of five nodes lost, an election can outlast the subleases of healthy holders."
    case .pathCutByFault:
      "The fault itself, or a fence without its guard, cuts paths of the victim and its container."
    case .directModeContainer:
      "In direct mode the holder does not masquerade, so no backend can reply to its container."
    case .laggingAddressStatus:
      "Status learns of an outage or a move some time after the clients do."
    case .missingAddressStatus:
      "Status cannot be compared with the probes while its request fails, as in an election."

    case .ineffectiveFault:
      "A fault can hit an idle path, or lose its target to a concurrent fault. It is repeated."
    case .wipeAfterTruncation:
      "A node may refuse to start from a truncated file. The harness then replaces its disk."
    case .lateRequestAfterFaults:
      "The election that the last fault caused can delay or fail a few requests."
    case .unverifiedReadiness:
      "A node can be killed or paused between its response to /readyz and the status request."
    case .readinessOfOtherVersion:
      "Older releases may report readiness too early."
    case .lateFaultTolerance:
      "Status briefly leaves out a voter whose report is late. Counts repeated requests."
    case .leaseExpiryAfterOutage:
      "No lease expires without a leader, so slow and failed polls extend the deadline."
    case .pauseInDiskStall:
      "The nodes share one disk, so no cluster could commit while it stalls."
    case .pauseInLateLogin:
      "All clients wait for the password check of a login that arrives as a drain begins."
    case .pauseWithStuckClients:
      "A drain waits 100 ms for stuck clients, so --stuck-pause applies instead of --max-pause."
    case .writeAtCrashedVIP:
      "A write fails if the VIP's holder crashes before it responds."
    }
  }

  package var ceiling: Ceiling {
    switch self {
    case .unitOnThawedHost: Ceiling(3000, per: 1, "thaws")
    case .unitUnderPausedSystemd: Ceiling(200, per: 1, "pauses")
    case .requestDuringUnitRestart: Ceiling(100, per: 1, "maintenance steps")
    case .repeatedTransfer: Ceiling(1, per: 20, "transfers")
    case .faultWithoutAddress: Ceiling(1, per: 20, "rounds", slack: 1)
    case .connectionUnderSeveralFaults: Ceiling(1, per: 2, "connections", slack: 4)
    case .pathCutByFault: Ceiling(9, per: 1, "faults", slack: 9)
    case .directModeContainer: Ceiling(1, per: 1, "rounds of probes")
    case .laggingAddressStatus: Ceiling(1, per: 4, "probes", slack: 100)
    case .missingAddressStatus: Ceiling(1, per: 10, "probes", slack: 100)

    case .ineffectiveFault: Ceiling(1, per: 2, "faults", slack: 4)
    case .wipeAfterTruncation: Ceiling(3, per: 4, "truncations", slack: 4)
    case .lateRequestAfterFaults: Ceiling(1, per: 100, "requests")
    case .unverifiedReadiness: Ceiling(1, per: 4, "ready responses", slack: 8)
    case .readinessOfOtherVersion: Ceiling(3, per: 4, "polls", slack: 30)
    case .lateFaultTolerance: Ceiling(15, per: 1, "runs")
    case .leaseExpiryAfterOutage: Ceiling(1, per: 2, "expiries", slack: 8)
    case .pauseInDiskStall: Ceiling(1, per: 10, "rounds", slack: 2)
    case .pauseInLateLogin: Ceiling(1, per: 3, "preferred-leader rounds", slack: 2)
    case .pauseWithStuckClients: Ceiling(1, per: 3, "rounds with stuck clients", slack: 3)
    case .writeAtCrashedVIP: Ceiling(2, per: 1, "crashes", slack: 4)
    }
  }
}
