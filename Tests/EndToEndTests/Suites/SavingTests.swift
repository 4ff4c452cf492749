import Glibc
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Snapshots saved from elsewhere")
  struct SavingTests {
    @Test("through any node, though the addresses that the nodes tell lead nowhere from here")
    func forwardedPort() async throws {
      try await Cluster.use { cluster in
        try await cluster.client.put("a", "1")
        // As behind a forwarded port, or where the nodes listen on 0.0.0.0.
        for id in cluster.ids {
          let moved = try await cluster.ctl(
            "member", "address", "\(id)", "--peer", cluster.peer(id).description, "--client",
            "\(cluster.host):\(7500 + id)")
          #expect(moved.code == 0, "\(moved.errors)")
        }
        for id in cluster.ids {
          let file = "\(cluster.folder.path)/backup\(id)"
          let saved = try await cluster.kvctl([
            "snapshot", "save", file, "--endpoints", cluster.endpoint(id).description,
          ])
          #expect(saved.code == 0, "node \(id): \(saved.errors)")
          let verified = try await cluster.kvctl(["snapshot", "verify", file])
          #expect(verified.code == 0, "node \(id): \(verified.errors)")
        }
      }
    }

    @Test("pipes, descriptors, FIFOs and links get the snapshot, and stay what they are")
    func streams() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put("a", "1")
        let kvctl = try #require(Programs.found).kvctl
        let save = "\(kvctl) snapshot save \(cluster.connection.joined(separator: " "))"
        // Links of the test's own stand in for /dev/stdout, which a bug would replace.
        let scripts = [
          "\(save) - | cat >got",
          "ln -s /proc/self/fd/1 out; \(save) out -o json | cat >got; test -L out",
          "ln -s /proc/self/fd/1 out; \(save) out >got 2>&1; test -L out",
          "mkfifo out; timeout 20 cat out >got & \(save) out; wait; test -p out",
          "ln -s got out; \(save) out; test -L out",
        ]
        for (number, script) in scripts.enumerated() {
          let folder = "\(cluster.folder.path)/case\(number)"
          mkdir(folder, 0o700)
          let run = try await cluster.run(
            "/bin/bash", ["-eo", "pipefail", "-c", "cd \(folder); export TMPDIR=.; \(script)"])
          let verified = try await cluster.kvctl(["snapshot", "verify", folder + "/got"])
          #expect(run.code == 0 && verified.code == 0, "\(script): \(run.errors)\(verified.errors)")
          #expect(Folder.names(in: folder).allSatisfy { ["got", "out"].contains($0) }, "\(script)")
        }
      }
    }

    @Test("a save that fails leaves no file, and keeps the one that was there")
    func failed() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = cluster.folder.path + "/backup"
        let nobody = ["--endpoints", "\(cluster.host):7500", "--timeout", "1s"]
        let first = try await cluster.kvctl(["snapshot", "save", file] + nobody)
        #expect(first.code == 4 && first.isOneLineOfErrors, "\(first.errors)")
        #expect(!Folder.names(in: cluster.folder.path).contains { $0.hasPrefix("backup") })
        #expect(try await cluster.ctl("snapshot", "save", file).code == 0)
        let before = Folder.read(file)
        #expect(try await cluster.kvctl(["snapshot", "save", file] + nobody).code == 4)
        #expect(!before.isEmpty && Folder.read(file) == before)
        #expect(!Folder.names(in: cluster.folder.path).contains("backup.partial"))
      }
    }
  }
}
