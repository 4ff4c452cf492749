import Testing

@testable import ClusterManifest

@Suite("Reading a manifest")
struct ManifestTests {
  private static let address = "addresses:\n- address: 10.0.0.1\n"
  private static let balancer =
    address + "  balancers:\n  - port: 80\n    backends: [10.1.0.1:80]\n"
  private static let role = "roles:\n- name: a\n  permissions:\n  - access: read\n"
  private static let invalid: [(String, String)] = [
    ("", "the file is empty"), ("# a\n", "the file is empty"), ("{}", "no sections"),
    ("users:\n- name: a\n  roles:\n", "line 3: roles has no value"),
    ("user: []", "line 1: unknown key \"user\""),
    ("users:\n- name:\u{a0}a\n  roles: []", "no-break space in line 2"),
    ("// a\n{\n\"users\": []}", "comment with # in line 1"), ("```yaml\n", "Markdown fence"),
    (#"{"users": "\ud83d"}"#, "surrogate pair"),
    ("users: []\nusers: []", "line 1: the key users is repeated"),
    ("users: []\n---\nroles: []", "line 2, column 1: found another document; the file must"),
    (balancer + "    fallback: [fd00::4]:80", "in quotes in line 6"),
    ("users:\n\t- name: a", "instead of tabs"), ("users: []\n\0", "line 2: delete the control"),
    ("users:\n- name: a\n  password: b", "line 3: passwords"),
    ("users:\n- name: a\n- name: a", "line 3: user a is also in the entry at line 2"),
    ("users:\n- name: a\n  roles: [b]", "line 3: user a has the undefined role b"),
    (role + "    prefix:\n", "line 5: prefix has no value"), (role, "line 4: a permission needs"),
    (role + "    prefix: !ENV TENANT", "line 5: the tag !ENV is not supported"),
    (role + "    prefix: !vault |\n      abc", "line 5: the tag !vault is not supported"),
    (role + "    !k prefix: a", "line 5: the tag !k"), ("--- !site\nusers: []", "line 1: the tag"),
    ("roles: []\nusers: !reset []", "line 2: the tag !reset"),
    ("users: !!set {a}", "line 1: the tag !!set"), ("users: !!str []", "requires a single value"),
    ("%TAG !! tag:example.com,2000:\n---\nusers: !!seq []", "line 3: the tag tag:example.com"),
    (role + "    prefix: !!binary /w==", "line 5: the tag !!binary requires UTF-8 text"),
    (role + "    prefix: !!binary shop/", "line 5: the tag !!binary requires"),
    (role + "    prefix: !!int 010", "line 5: the tag !!int requires a decimal"),
    (role + "    prefix: !!float .inf", "line 5: the tag !!float requires"),
    (role + "    prefix: !!bool shop/", "line 5: the tag !!bool requires"),
    (role + "    prefix: !!null shop/", "line 5: the tag !!null requires"),
    (role + "    prefix: !!null ''", "line 5: prefix has no value"),
    (role + "    prefix: !!str", "line 5: prefix has no value"),
    (role + "    prefix: !", "line 5: prefix has no value"),
    (role + "    prefix: !shop/", "line 5: ! begins a tag; put the value in quotes"),
    (role + "    prefix: a\n    !!binary cHJlZml4: b", "the key prefix is repeated"),
    (role + "    start: b\n    end: a", "the key range is empty"),
    (role + "    prefix: ''", "all: true"), (role + "    prefix_b64: ''", "all: true"),
    (role + "    start: a", "all: true"), (role + "    end: a", "all: true"),
    (role + "    start: ''\n    end: a", "all: true"), (role + "    all: false", "must be true"),
    (role + "    prefix: a\n    all: true", "contradicts"),
    ("quotas: [{prefix: a, size: 500}]", "500B or 500MiB"),
    ("quotas: [{prefix: a, size: 1.000MB}]", "can mean 1000 or"),
    ("quotas:\n- prefix: a\n  size: 1,5GiB", "can mean 1.5 or"),
    (address + "  failback: 3.600s", "can mean 3600 or"),
    ("addresses: [" + String(repeating: "a,", count: 257) + "]", "no more than 256"),
    (address + "  group: [" + String(repeating: "a,", count: 1001) + "]", "no more than 1000"),
    (String(repeating: "%TAG !a! a:\n", count: 1001), "more than 1000 directives"),
    (address + "  failback: 30", "line 3: failback needs a unit"),
    (address + "  group: [10.9.9.9]", "the cluster's own virtual IP"),
    (address + "- address: 10.0.0.2\n  source: 10.0.0.1/24", "line 3: 10.0.0.1 is also in"),
    (address + "  unit: a\n- {address: 10.0.0.2, unit: a}", "line 4: a.service is also in"),
    (balancer + "    fallback: a", "line 6: fallback must be"),
    (balancer + "    drained: []", "line 6: drains"),
    (address + "  group:\n  - 10.0.0.2\n  - 10.0.0", "line 5: group must be"),
    (String(repeating: "[", count: 20) + String(repeating: "]", count: 20), "levels of nesting"),
    (String(repeating: "[", count: 2000), "nesting"),
  ]

  @Test("an error names its line and cause", arguments: invalid)
  func error(file: String, expected: String) throws {
    let errors = try StoredCluster().errors(file)
    #expect(errors.contains(expected))
  }

  @Test("one run reports the errors of all entries")
  func allErrors() throws {
    let errors = try StoredCluster().errors("users:\n- a\n- b\n" + Self.address + "  rise: x")
    #expect(errors.split(separator: "\n").map { $0.prefix(9).suffix(1) } == ["2", "3", "6"])
  }

  @Test("aliases cannot multiply a file without bound")
  func aliases() throws {
    let levels = (1...12).map {
      "- &a\($0) [" + String(repeating: "*a\($0 - 1),", count: 9) + "]\n"
    }
    let file = "- &a0 " + String(repeating: "x", count: 1000) + "\n" + levels.joined()
    #expect(try StoredCluster().errors(file).contains("with its aliases expanded"))
    #expect(try StoredCluster().errors(file + "- *a12 : 1").contains("with its aliases expanded"))
  }

  @Test(
    "a standard tag is decoded",
    arguments: [
      ("!!binary c2hvcC8=", "shop/"), ("!!binary |\n      c2hv\n      cC8=\n", "shop/"),
      ("!<tag:yaml.org,2002:binary> c2hvcC8=", "shop/"), ("!!str null", "null"), ("! ~", "~"),
      ("!!int '-12'", "-12"), ("!!float 1.5", "1.5"), ("!!bool true", "true"),
    ])
  func tags(tagged: String, text: String) throws {
    let start =
      "!!map\nroles: !!seq\n- !!str name: a\n  permissions:\n  - !!merge <<: {access: read}\n"
    #expect(
      try StoredCluster(start + "    prefix: \(tagged)").dump
        == StoredCluster(Self.role + "    prefix: '\(text)'").dump)
  }

  @Test("CRLF, comments, merge keys, on and yes mean the same as the JSON")
  func spellings() throws {
    let yaml = """
      --- # the site
      addresses:
      - address: 10.0.0.1/24
        name: on
        policy: spread
        balancers:
        - &web {port: 80, backend_prefix: yes, backend_check: /, backend_check_tls: Yes}
        - <<: *web
          port: "443"  # TLS
          backend_check_tls: off
      """
    let json = """
      {\n\t"addresses":[{"address":"10.0.0.1","name":"on","balancers":[
      \t{"port":80,"backend_prefix":"yes","backend_check":"\\/","backend_check_tls":true},
      \t{"port":443,"backend_prefix":"yes","backend_check":"/"}]}]}
      """
    #expect(try StoredCluster(yaml.replacing("\n", with: "\r\n")).dump == StoredCluster(json).dump)
  }
}
