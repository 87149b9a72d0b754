"""Several releases of real providers, each for several platforms, as a registry and as mirrors."""

import shutil
import zipfile
from http import HTTPStatus
from pathlib import Path

from .registry import Keys, Package, Registry

OWN = Package.installed("random").platform
PLATFORMS = (OWN, "darwin_arm64", "windows_amd64")


class Releases(Registry):
    """Serves what `publish` has added. `packed` and `unpacked` are filesystem mirrors of the same."""

    def __init__(self, keys: Keys, directory: Path):
        super().__init__(keys)
        self.packed, self.unpacked = directory / "packed", directory / "unpacked"
        self._packages: list[tuple[str, Package]] = []

    def publish(self, name: str, version: str, platforms=PLATFORMS) -> None:
        """This machine's package has the real provider. A further file makes each package distinct."""
        address = f"registry.terraform.io/hashicorp/{name}"
        (self.packed / address).mkdir(parents=True, exist_ok=True)
        for platform in platforms:
            path = self.packed / address / f"terraform-provider-{name}_{version}_{platform}.zip"
            if platform == OWN:
                shutil.copyfile(Package.installed(name).path, path)
            with zipfile.ZipFile(path, "a") as archive:
                archive.writestr("RELEASE", f"{version} {platform}")
                if platform != OWN:
                    archive.writestr(f"terraform-provider-{name}_v{version}", platform)
            with zipfile.ZipFile(path) as archive:
                for member in archive.namelist():
                    Path(archive.extract(member, self.unpacked / address / version / platform)).chmod(0o755)
            self._packages.append((name, Package(path)))

    def _of(self, name: str, version: str | None = None) -> list[Package]:
        return [one for other, one in self._packages if other == name and version in (None, one.version)]

    def _metadata(self, name, path):
        versions = {package.version for package in self._of(name)}
        files = f"{self.url}/files/{name}"
        match path.split("/"):
            case ["versions"]:
                return {"versions": [{"version": version, "protocols": ["5.0"]} for version in versions]}
            case ["index.json"]:
                return {"versions": {version: {} for version in versions}}
            case [file] if packages := self._of(name, file.removesuffix(".json")):
                return {"archives": {one.platform: {"url": f"{files}/{one.path.name}"} for one in packages}}
            case [version, "download", system, arch]:
                for package in self._of(name, version):
                    if package.platform == f"{system}_{arch}":
                        return {
                            "os": system,
                            "arch": arch,
                            "protocols": ["5.0"],
                            "filename": package.path.name,
                            "download_url": f"{files}/{package.path.name}",
                            "shasum": package.sha256,
                            "shasums_url": f"{files}/{version}_SUMS",
                            "shasums_signature_url": f"{files}/{version}_SUMS.sig",
                            "signing_keys": {"gpg_public_keys": [self._keys.public_key]},
                        }
        return HTTPStatus.NOT_FOUND

    def _file(self, name, file):
        for package in self._of(name):
            if package.path.name == file:
                self._downloads.append(f"{name} {package.version} {package.platform}")
                return package.path
        sums = "".join(f"{one.sha256}  {one.path.name}\n" for one in self._of(name, file.split("_")[0]))
        return self._keys.sign(sums) if file.endswith(".sig") else sums.encode()
