internal import ArgumentParser

struct SnapshotCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "snapshot", abstract: "Save, verify and restore snapshots.",
    subcommands: [
      SnapshotSaveCommand.self, SnapshotVerifyCommand.self, SnapshotRestoreCommand.self,
    ])
}
