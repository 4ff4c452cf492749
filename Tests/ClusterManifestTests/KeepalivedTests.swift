import AddressDefinition
import AdminSupport
import Foundation
import TestTraits
import Testing

@testable import ClusterManifest

@Suite("Translating keepalived.conf", .realTime)
struct KeepalivedTests {
  private static let directory =
    URL(filePath: #filePath).deletingLastPathComponent()
    .deletingLastPathComponent().appending(path: "KeepalivedFiles").path() + "/"

  private func translate(_ text: String, _ others: [String: String] = [:]) throws
    -> KeepalivedTranslation
  {
    let files = KeepalivedFiles(
      matching: { pattern in (others.keys + ["f"]).filter { $0 == pattern } },
      read: { others[$0] ?? text })
    return try KeepalivedTranslation("f", files: files)
  }

  private func instance(_ body: String) -> String {
    "vrrp_instance web {\nvirtual_ipaddress {\n10.0.0.1\n}\n\(body)\n}\n"
  }

  @Test(
    "a file gives the recorded translation and notes, which apply accepts",
    arguments: ["pair", "balancers"])
  func recorded(name: String) throws {
    let translation = try KeepalivedTranslation(Self.directory + name + ".conf", configID: "lb1")
    let notes = translation.notes.map { "# " + $0.text.replacing(Self.directory, with: "") }
    let text = (translation.yamlLines + notes).map { $0 + "\n" }.joined()
    #expect(text == (try String(contentsOfFile: Self.directory + name + ".yaml", encoding: .utf8)))
    #expect(try StoredCluster(text).dump == StoredCluster(translation.json).dump)
    #expect(!translation.json.contains("s3cret"))
  }

  /// keepalived rejects interfaces and scripts that do not exist, so it runs in its own namespaces.
  private static func runIsolated(_ command: String) -> Bool {
    let script = """
      ip link add eth0 type veth peer name eth1 && mount -t tmpfs -o mode=755 t /usr/local/lib &&
      install -D /bin/true /usr/local/lib/checks/disk-free && \(command)
      """
    let process = try? Process.run(
      URL(filePath: "/usr/bin/unshare"), arguments: ["--net", "--mount", "sh", "-c", script])
    process?.waitUntilExit()
    return process?.terminationStatus == 0
  }

  @Test(
    "keepalived accepts the same files",
    .enabled(if: runIsolated("test -x /usr/sbin/keepalived"), "needs root and keepalived"),
    arguments: ["pair", "balancers"])
  func accepted(name: String) {
    #expect(Self.runIsolated("/usr/sbin/keepalived -t -i lb1 -f '\(Self.directory)\(name).conf'"))
  }

  @Test("an unknown setting gets a note wherever it is", arguments: ["pair", "conf.d/http"])
  func nothingIsSilent(name: String) throws {
    let lines = try String(contentsOfFile: Self.directory + name + ".conf", encoding: .utf8)
      .split(separator: "\n", omittingEmptySubsequences: false)
    for index in lines.indices where lines[index] != "{" {
      let text = (lines[..<index] + ["novelty s3cret"] + lines[index...]).joined(separator: "\n")
      let notes = try translate(text).notes
      #expect(notes.contains { $0.lines.contains(index + 1) }, "line \(index + 1)")
      #expect(!notes.contains { $0.text.contains("s3cret") })
    }
  }

  @Test(
    "layout does not matter",
    arguments: [
      "vrrp_instance web{virtual_ipaddress { 10.0.0.1 }}",
      "vrrp_instance \"web\" ! it's\r\n{\r\n\tvirtual_ipaddress {#\"\r\n10.0.0.1/32\r\n}\r\n}",
      "$A=virtual_ipaddress {\\\n${B}.1 \\\n}\n$B=10.0.0\nvrrp_instance web {\n$A\n}",
      "vrrp_instance web {\nincludea \"g\"\n}",
    ])
  func layout(text: String) throws {
    let translation = try translate(text, ["g": "virtual_ipaddress {\n10.0.0.1\n}"])
    #expect(
      translation.yamlLines == [
        "addresses:", "  - address: 10.0.0.1", "    name: web", "    quorum: optional",
      ])
    #expect(translation.notes.isEmpty)
  }

  @Test(
    "a broken or endless file is rejected with its line",
    arguments: [
      ("\na {", "f:2: this block is never closed"), ("\n}", "f:2: this } closes no block"),
      ("{", "f:1: this { follows"), ("auth_pass \"x", "f:1: a quote"), ("\0", "not a text file"),
      ("include g", "g:2: f includes itself"), ("$A=$A\n$A", "f:2: a parameter refers"),
      ("$A=${A}${A}\n$A", "f:2: the line has more"), (String(repeating: "a {", count: 99), "deep"),
      ("include {a,b}{a,b}/*/*/*/*/*", "wildcards"),
      (String(repeating: "include h\n", count: 1001), "more than 1000 files"),
    ] as [(String, String)])
  func broken(text: String, message: String) {
    let error = #expect(throws: CommandFailure.self) { try translate(text, ["g": "\ninclude f"]) }
    #expect(error?.message.contains(message) == true)
  }

  @Test(
    "a script becomes a process check or a program, but never an interpreter",
    arguments: [
      ("killall -0 nginx", "process:nginx"), ("/usr/bin/pgrep -x a", "process:a"),
      ("/bin/bash /etc/k/a.sh 1", "program:a.sh 1"), ("/etc/k/node.sh", "program:node.sh"),
      ("/bin/sh -c true", nil), ("/opt/bin/python3.11 /a.py", nil), ("/usr/local/bin/sudo a", nil),
      ("/usr/bin/curl -f localhost", nil), ("/etc/k/a.sh | grep x", nil), ("pgrep -f a", nil),
      ("bash /usr/local/bin/perl", nil), ("/usr/local/../bin/make", nil),
      ("/usr/libexec/platform-python /a.py", nil), ("/usr/local/bin/socat a b", nil),
    ] as [(String, String?)])
  func script(command: String, check: String?) throws {
    let text = "vrrp_script s {\nscript \"\(command)\"\n}\n" + instance("track_script {\ns\n}")
    let translation = try translate(text)
    #expect(try StoredCluster(translation.json).state.addresses.map(\.check) == [check])
    let kind = translation.notes.first { $0.lines.contains(2) }?.kind
    #expect((kind == .untranslated) == (check == nil))
    #expect((kind == .action) == (check?.hasPrefix("program:") == true))
  }

  @Test("two scripts with the same file name stay two programs")
  func sameName() throws {
    let scripts = ["db", "web"].map { "vrrp_script \($0) {\nscript /opt/\($0)/check.sh\n}\n" }
    let translation = try translate(scripts.joined() + instance("track_script {\ndb\nweb\n}"))
    let stored = try #require(try StoredCluster(translation.json).state.addresses.first)
    #expect([stored.check] + stored.extraChecks == ["program:check.sh", "program:2-check.sh"])
    #expect(translation.notes.contains { $0.text.contains("as 2-check.sh") })
  }

  @Test("a missing protocol gets a note, and a later backend's check is not lost")
  func implicitSettings() throws {
    let servers = "real_server 10.1.0.1 80\nreal_server 10.1.0.2 80 {\nTCP_CHECK {\n}\n}\n"
    let translation = try translate(
      instance("auth_pass 'abcd") + "virtual_server 10.0.0.1 80 {\n\(servers)}")
    #expect(translation.notes.contains { $0.reason.contains("without a protocol") })
    #expect(!translation.yamlLines.contains { $0.contains("none") })
  }

  @Test("a typo, an undefined parameter and a bad time each get a note on their own line")
  func mistakes() throws {
    let typo = try translate("vrrp_instance web {\nvirtual_ipadress {\n10.0.0.1\n}\n}")
    #expect(typo.notes.contains { $0.keyword == "virtual_ipadress" })
    let script = "vrrp_script s {\nscript /opt/s\ninterval 2s\nfall 4\n}\n"
    let translation = try translate(script + instance("interface ${IF}\ntrack_script {\ns\n}"))
    #expect(translation.notes.contains { $0.lines == 3...3 && $0.kind == .untranslated })
    #expect(translation.notes.contains { $0.keyword == "interface" && $0.kind == .action })
    #expect(translation.yamlLines.contains("    fall: 4"))
  }

  @Test("what exceeds a limit gets a note, and the rest is still valid")
  func limits() throws {
    let addresses = (2...40).map { "10.0.0.\($0)\n" }.joined()
    let servers = (1...70).map { "real_server 10.1.0.\($0) 80\n" }.joined()
    let translation = try translate(
      instance("virtual_ipaddress {\n\(addresses)}") + "virtual_server 10.0.0.1 80 {\n\(servers)}")
    let stored = try #require(try StoredCluster(translation.json).state.addresses.first)
    #expect(stored.group.count == 32 && stored.balancers.first?.backends.count == 64)
    #expect(translation.notes.count { $0.kind == .untranslated } == 7 + 6)
  }

  @Test("a translation without addresses cannot prune a cluster's")
  func empty() throws {
    let translation = try translate("include missing")
    #expect(translation.yamlLines.isEmpty && !translation.json.contains("addresses"))
    #expect(translation.notes.map(\.keyword) == ["include"])
  }
}
