import NodeConfig
import Testing

@Suite("Removing a section from node.yaml")
struct SectionRemovalTests {
  @Test(
    "other settings and comments stay",
    arguments: [
      "backup:\n  to: /b\n  keep: 3\n", "backup.to: /b\nbackup.keep: 3\n", "backup: {to: /b}\n", "",
    ])
  func removed(_ section: String) throws {
    let file = try ConfigurationFile(text: "profile: lan\n\(section)# why\nlog:\n  level: info\n")
    #expect(file.removing(section: "backup")?.text == "profile: lan\n# why\nlog:\n  level: info\n")
  }

  @Test(
    "a section that has no lines of its own, or that another value refers to, is left",
    arguments: ["{profile: lan, backup: {to: /b}}\n", "backup:\n  to: &d /b\nnode:\n  data: *d\n"])
  func kept(_ text: String) throws {
    #expect(try ConfigurationFile(text: text).removing(section: "backup") == nil)
  }
}
