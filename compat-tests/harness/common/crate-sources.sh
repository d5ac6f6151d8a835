# For run.sh of a suite: the folder of the crate $1, which the workspace depends on.
crate_sources() {
  cargo metadata --locked --format-version 1 --manifest-path "$(dirname "${BASH_SOURCE[0]}")/../../../Cargo.toml" | python3 -c '
import json, pathlib, sys
print(*(pathlib.Path(p["manifest_path"]).parent for p in json.load(sys.stdin)["packages"] if p["name"] == sys.argv[1]))' "$1"
}
