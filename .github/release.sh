#!/usr/bin/env bash
# Makes the commits and tags of a release in this clone, and pushes nothing. See CONTRIBUTING.md.
#
#	.github/release.sh v0.3.0
set -euo pipefail
cd "$(dirname "$0")/.."

fail() {
	printf 'release: %s\n' "$*" >&2
	exit 1
}

module=github.com/distkit/dist
version=${1-}
number='(0|[1-9][0-9]*)'
# v2 would need other module paths.
[[ $# = 1 && $version =~ ^v[01]\.$number\.$number(-(alpha|beta|rc)\.$number)?$ ]] ||
	fail "usage: .github/release.sh VERSION, such as v0.3.0 or v1.0.0-rc.1"
[ -z "$(git status --porcelain)" ] || fail "there are uncommitted changes: commit or stash them"
branch=$(git symbolic-ref --quiet --short HEAD) || fail "HEAD is detached: switch to the branch to release"

engines=() tags=("$version")
for file in engines/*/go.mod; do
	engines+=("${file%/go.mod}") tags+=("${file%/go.mod}/$version")
done
for tag in "${tags[@]}"; do
	if git show-ref --quiet --verify "refs/tags/$tag"; then fail "the tag $tag exists: choose a new version"; fi
done

# The engines' go.sum needs the checksum of the release, which does not exist yet. But the zip of
# a module leaves out nested modules, so HEAD has the same checksum. It gets the tag in a scratch
# clone, which is downloaded into a scratch module cache: a cache never forgets a version.
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
git clone --quiet . "$tmp/dist"
git -C "$tmp/dist" tag --no-sign "$version"
cache=$(go env GOMODCACHE)
proxy="file://${cache// /%20}/cache/download,$(go env GOPROXY)"
for engine in "${engines[@]}"; do
	go mod edit -C "$tmp/dist/$engine" -dropreplace="$module" -require="$module@$version"
	GOWORK=off GOFLAGS=-modcacherw GOMODCACHE="$tmp/modules" GOPROXY="$proxy" GONOPROXY="$module" GONOSUMDB="$module" \
		GIT_ALLOW_PROTOCOL=file GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$tmp/dist.insteadOf" GIT_CONFIG_VALUE_0="https://$module" \
		go mod download -C "$tmp/dist/$engine" "$module"
done

for engine in "${engines[@]}"; do
	cp "$tmp/dist/$engine"/go.{mod,sum} "$engine"
done
git commit --quiet --all --message "Release $version" --message "The engines require this version of dist: go install refuses a replace directive."
for tag in "${tags[@]}"; do
	git tag --annotate --message "dist $version" "$tag"
done

for engine in "${engines[@]}"; do
	git checkout --quiet HEAD~ -- "$engine"/go.{mod,sum}
	go mod edit -C "$engine" -require="$module@$version"
done
git commit --quiet --all --message "Build the engines with the checkout again" --message "Between releases they have to follow the code beside them, not $version."

printf 'To publish it:\n\tgit push --atomic origin %s %s\n' "$branch" "${tags[*]}"
