# scripts/package appends the scriptlets and the list of files.
Name: quoin
Version: @VERSION@
Release: 1
Summary: Replicated key-value store behind one address
License: Apache-2.0
Requires(post): /usr/sbin/useradd
Recommends: systemd

# RHEL has jemalloc only in EPEL, so the package brings its own.
%global __provides_exclude ^libjemalloc
%global __requires_exclude ^libjemalloc
%global _build_id_links none
%global __os_install_post %{nil}

%description
@DESCRIPTION@

%install
cp -a %{tree}/. %{buildroot}
