import NetworkTypes
import SimulatedHosts
import Testing

extension KernelTests {
  @Suite("The simulator's model")
  struct HostNetworkModelTests {
    enum Script: CaseIterable {
      case lease, firewalls, interfaces, leftovers, pins

      /// The state is compared after each group of steps.
      var groups: [[HostScriptRunner.Step]] {
        let hold: [HostScriptRunner.Step] = [
          .install(balancer: true, replacing: true), .open(), .add(),
        ]
        let lift = HostScriptRunner.Step.install(balancer: true, pinned: true)
        return switch self {
        case .lease:
          [
            [.open()], [.install(full: false), .add()], [.install(), .open()],
            [.install(balancer: true)], [.close], [.open()], [.open(milliseconds: 0)],
            [.open(milliseconds: 1000), .elapse(milliseconds: 1000)],
            [.open(), .install(replacing: true)], [.uninstall], [.remove, .remove],
            [.add(seconds: 1), .elapse(milliseconds: 2300)],
          ]
        case .firewalls:
          [
            hold, [.other(.dropForwarded(true))], [.other(.dropForwarded(false))],
            [.other(.saveRuleset), .other(.loadRuleset), .open()], hold,
            [.other(.flushRuleset), .open(), .close],
            hold + [.close, .other(.flushARPFamily), .open()],
            hold + [.close, .other(.flushInetFamily), .install(full: false)], hold,
          ]
        case .interfaces:
          [
            hold, [.other(.changeHardwareAddress)], [.other(.relabelAddresses)],
            [.other(.removeManagedAddresses)], [.add(), .other(.ownAddresses(false))],
            [.other(.ownAddresses(true))], [.other(.carrier(false))], [.other(.carrier(true))],
            [.other(.deleteLink), .add(), .remove], [.close, .other(.createLink), .add()],
            [.open()],
            [.other(.renameLink("lan0"))], [.close],
          ]
        case .pins:
          [
            hold + [.close, .addPinned], [.restartGuard, .clean], [.removeLeftovers, lift],
            [.addPinned, .removeLeftovers], [.open(), .install(balancer: true), .add()], [.close],
            [.open(), .addPinned, lift], [.install(balancer: true)],
            [lift, .other(.saveRuleset), .other(.loadRuleset)], [.other(.flushRuleset)],
          ]
        case .leftovers:
          [
            hold + [.other(.saveRuleset), .removeLeftovers], [.restartGuard],
            [.install(full: false)], [.removeLeftovers], hold,
            [.other(.loadRuleset)] + hold, [.removeLeftovers, .removeLeftovers],
          ]
        }
      }
    }

    @Test("both behave alike", arguments: Script.allCases, [IPAddress.Family.v4, .v6])
    func agree(script: Script, family: IPAddress.Family) async throws {
      let differences = try await NamespaceLab.run(hosts: 3) { lab in
        try lab.hosts[0].withNamespace {
          let model = try HostScriptRunner(ModelHost(), family)
          let linux = try HostScriptRunner(NamespaceHost(lab), family)
          return try script.groups.enumerated().compactMap { index, steps -> String? in
            let expected = (try steps.map(model.perform), try model.describe())
            var found = (try steps.map(linux.perform), "")
            // Linux applies a change of carrier up to a second late.
            _ = try NamespaceLab.wait(upTo: 2000) {
              found.1 = try linux.describe()
              return found.1 == expected.1
            }
            return found == expected ? nil : "group \(index): model \(expected), Linux \(found)"
          }
        }
      }
      #expect(differences == [])
    }
  }
}
