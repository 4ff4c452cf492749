internal import ArgumentParser

struct VIPCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "vip", abstract: "Inspect the cluster's virtual IP (VIP).",
    subcommands: [
      VIPStatusCommand.self, VIPHistoryCommand.self, VIPAnnounceCommand.self,
      VIPObserveCommand.self, VIPDoctorCommand.self,
    ],
    defaultSubcommand: VIPStatusCommand.self)
}
