import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Files as people, Windows and spreadsheets save them")
  struct SavedFileTests {
    @Test("load stores nothing of a table that has two readings")
    func tables() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let files = [
          ("wide.csv", "key,value\nprice,1,50\n"), ("paths.txt", "work\tC:\\temp\\new\r\n"),
          ("title.csv", "Price list,\na,1\n"), ("total.tsv", "a\t1\nTotal\t1\n"),
          ("header.tsv", "name\tprice\na\t1\n"),
        ]
        for (name, text) in files {
          let file = try save(text, as: name, cluster)
          #expect(try await cluster.ctl("load", file).code == 1, "\(name)")
        }
        #expect(try await cluster.readAll("").isEmpty)
      }
    }

    @Test("an export and a listing load again, and leased keys do not become permanent")
    func roundTrip() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let stored = ["path": #"C:\temp\new"#, "text": "one\ntwo\tthree"]
        for (key, value) in stored { try await cluster.client.put(key, value) }
        let listing = try await cluster.ctl("ls", "--values").output
        let lock = try await cluster.client.lock("nightly")
        let export = try await cluster.ctl("export").output
        try await lock.release()
        for (command, text) in [("load", listing), ("import", export)] {
          try await cluster.client.delete(.all, all: true)
          let run = try await cluster.ctl(command, save(text, as: command, cluster))
          #expect(try await cluster.readAll("") == stored, "\(run.errors)")
        }
      }
    }

    @Test("a password on standard input is what its file shows")
    func pipedPassword() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = try save("\u{feff}geheim12\r\n", as: "password", cluster)
        let added = try await cluster.kvctl(
          ["user", "add", "ann"] + cluster.clientFlags, input: file)
        #expect(added.code == 0, "\(added.errors)")
        try await cluster.client.enableAuthentication(rootPassword: "secret-root")
        _ = try await cluster.client.signIn(user: "ann", password: "geheim12")
      }
    }

    @Test("apply takes away what a file has narrowed, and grants no empty prefix")
    func narrowedRole() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        func apply(_ prefix: String, _ flags: String...) async throws -> Cluster.CommandResult {
          let text = "roles: [{name: web, permissions: [{prefix: '\(prefix)', access: read}]}]"
          let file = try save(text, as: "site\(cluster.nextRun()).yaml", cluster)
          return try await cluster.kvctl(["apply", file] + flags + cluster.clientFlags)
        }
        #expect(try await apply("shop/").code == 0)
        let preview = try await apply("shop/public/", "--dry-run")
        #expect(preview.output.contains("\nchange role web: forbid prefix shop/\n"))
        #expect(try await apply("shop/public/").code == 0)
        #expect(try await apply("").code == 1)
        #expect(try await cluster.client.roles().first?.permissions.count == 1)
      }
    }

    private func save(_ text: String, as name: String, _ cluster: Cluster) throws -> String {
      let path = "\(cluster.scratch.path)/\(name)"
      try TestDirectory.write(Array(text.utf8), to: path)
      return path
    }
  }
}
