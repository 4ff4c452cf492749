internal import ArgumentParser
internal import Backups

extension BackupSelector {
  static var help: ArgumentHelp {
    ArgumentHelp(
      "The cluster to restore, if the backup directory has several: its ID, as in the file names.",
      valueName: "id")
  }

  @Sendable static func option(_ text: String) throws -> BackupSelector {
    guard let selector = BackupSelector(text) else {
      throw ValidationError(
        "Use the second part of a backup file's name, such as 3750a029cc471427.")
    }
    return selector
  }
}
