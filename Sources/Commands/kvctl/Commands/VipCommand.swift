internal import ArgumentParser

/// The virtual address: who holds it, and whether that is so.
struct VipCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "vip", abstract: "Inspect the cluster's virtual IP (VIP).",
    subcommands: [
      VipStatus.self, VipHistory.self, VipAnnounce.self, VipObserve.self, VipDoctor.self,
    ],
    defaultSubcommand: VipStatus.self)
}
