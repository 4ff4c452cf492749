# shellcheck shell=bash
# Checks the licence texts that scripts/package ships. Sourced after common.sh, never run.

# A symbol that shows that a component is linked, and words from that component's notice. Kept apart
# from scripts/packaging/notices.py, which starts from the dependencies and not from the binaries.
notice_of_symbol=(
  'swift_retain=Runtime Library Exception'
  '20FoundationEssentials=Nick Galbreath'
  '_foundation_uuid_=Copyright (c) 2004 Apple Computer'
  '7NIOCore=The SwiftNIO Project'
  'llhttp_=Copyright Fedor Indutny'
  'catmc_=Thomas Nixon'
  'CNIOBoringSSL_=The OpenSSL Project Authors'
  'CCryptoBoringSSL_=The BoringSSL Authors'
  'fiat_=the fiat-crypto authors'
  'KeccakP1600=eXtended Keccak Code Package'
  'KeccakP1600=Brian Gladman'
  '4X509=Rich Felker'
  '9SwiftASN1=The SwiftASN1 Project'
  '7Logging=The SwiftLog Project'
  '14ArgumentParser=swift-argument-parser'
  '13SystemPackage=swift-system'
  '11DequeModule=swift-collections'
  '7Atomics=swift-atomics'
  'yaml_parser_parse=Kirill Simonov'
)

# expect_notices DOCUMENTATION SYMBOL_FILE...
expect_notices() {
  local notices=$1/THIRD-PARTY-NOTICES symbols entry found=0
  [[ -s $notices && -s $1/copyright ]] || die "$1 lacks the licences"
  symbols=$(nm --defined-only --format=just-symbols "${@:2}" |
    grep --only-matching --fixed-strings "$(printf '%s\n' "${notice_of_symbol[@]%%=*}")" | sort -u)
  for entry in "${notice_of_symbol[@]}"; do
    [[ $symbols == *"${entry%%=*}"* ]] || continue
    grep --quiet --fixed-strings "${entry#*=}" "$notices" ||
      die "the binaries contain ${entry%%=*}, but $notices lacks '${entry#*=}'"
    found=$((found + 1))
  done
  say "Found the $found notices that the symbols call for"
}

# expect_library_licences DIRECTORY PARENT LIBRARY...: each library has its Debian package's copyright
# file in DIRECTORY, and PARENT/common-licenses has the texts that those refer to.
expect_library_licences() {
  local library package name
  for library in "${@:3}"; do
    package=$(dpkg-query --search "*/$(uname -m)-linux-gnu/${library##*/}" | sed -n '1s/:.*//p')
    cmp "/usr/share/doc/$package/copyright" "$1/$package/copyright" || die "$library has no licence"
    while read -r name; do
      [[ ! -e /usr/share/$name || -s $2/$name ]] || die "$package refers to $name, which is missing"
    done < <(grep -o 'common-licenses/[A-Za-z0-9.-]*[A-Za-z0-9]' "$1/$package/copyright")
  done
  say "Found the licences of $(($# - 2)) bundled libraries"
}
