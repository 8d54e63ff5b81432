#!/usr/bin/python3
"""The package's postinst, prerm and postrm, run by the real dpkg in a private root: an overlay of this machine whose
changes go to RAM, in a mount namespace of the test's own. systemctl is a script there that keeps its state in files.
Needs root.

usage: maintainer_scripts_test.py PACKAGING_DIRECTORY
"""
import ctypes
import os
import pathlib
import shutil
import stat
import subprocess
import sys
import tempfile
import unittest

from harness.network import run

PACKAGING = None
CLONE_NEWNS = 0x20000
WANTED = "etc/systemd/system/multi-user.target.wants/torc.service"
SYSTEMCTL = f"""#!/bin/sh
for word; do case $word in
    enable | preset) mkdir -p "$(dirname /{WANTED})"; ln -sf /usr/lib/systemd/system/torc.service /{WANTED} ;;
    disable) rm -f /{WANTED} /run/torc-active ;;
    start | restart) touch /run/torc-active ;;
    stop) rm -f /run/torc-active ;;
    is-enabled) [ -L /{WANTED} ] && echo enabled; exit ;;
    is-active) [ -e /run/torc-active ]; exit ;;
esac; done
"""


class MaintainerScripts(unittest.TestCase):
    def setUp(self):
        place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="torc-root-")))
        run("mount", "-t", "tmpfs", "none", str(place))
        self.addCleanup(run, "umount", "--recursive", str(place))
        for name in ("upper", "work", "root"):
            (place / name).mkdir()
        self.root = place / "root"
        run("mount", "-t", "overlay", "-o", f"lowerdir=/,upperdir={place}/upper,workdir={place}/work", "none",
            str(self.root))
        # The root starts without packages, service manager and traces of an installed Torc.
        self.inside("rm -rf /var/lib/dpkg /etc/dpkg/dpkg.cfg.d /var/lib/systemd /etc/systemd /run /etc/torc /dev/null"
                    " /var/lib/torc /var/log/torc /etc/logrotate.d/torc /usr/sbin/policy-rc.d /usr/bin/systemctl;"
                    " mkdir -p /var/lib/dpkg/updates /run/systemd/system; touch /dev/null")
        run("mount", "--bind", "/dev/null", str(self.root / "dev/null"))
        self.write("usr/bin/systemctl", SYSTEMCTL, 0o755)

    def write(self, path, text, mode=0o644):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text, encoding="utf-8")
        (self.root / path).chmod(mode)

    def inside(self, script):
        return run("chroot", str(self.root), "sh", "-ec", script)

    def install(self, version):
        """A package with Torc's scripts, unit and configuration files, but no programs."""
        self.write("torc/DEBIAN/control", f"Package: torc\nVersion: {version}\nArchitecture: all\n"
                                          "Maintainer: none <torc@localhost>\nDescription: scripts only\n")
        for name in ("postinst", "prerm", "postrm", "conffiles"):
            shutil.copy(PACKAGING / name, self.root / "torc/DEBIAN")
        self.write("torc/usr/lib/systemd/system/torc.service", (PACKAGING / "torc.service").read_text(encoding="utf-8"))
        self.write("torc/etc/torc/torc.conf", f"# of version {version}\n")
        self.write("torc/etc/logrotate.d/torc", "")
        self.inside("dpkg-deb --root-owner-group -Znone --build /torc /torc.deb; dpkg --force-confold -i /torc.deb")

    def service(self):
        """Whether it's enabled, and whether it runs."""
        return (self.root / WANTED).is_symlink(), (self.root / "run/torc-active").exists()

    def owner_and_mode(self, path):
        return self.inside(f"stat -c %U /{path}").strip(), stat.S_IMODE((self.root / path).lstat().st_mode)

    def test_from_installation_to_purge(self):
        self.install(1)
        self.assertEqual(self.service(), (True, True))
        self.assertEqual(self.owner_and_mode("var/lib/torc"), ("torc", 0o750))
        self.assertEqual(self.owner_and_mode("etc/torc"), ("torc", 0o755))
        self.write("var/lib/torc/data", "stays")
        (self.root / "run/torc-active").unlink()
        self.install(2)
        self.assertEqual(self.service(), (True, True))
        self.assertEqual(self.owner_and_mode("etc/torc/torc.conf"), ("torc", 0o640))
        self.inside("dpkg --remove torc")
        self.assertFalse(self.service()[1])
        self.install(2)
        self.assertEqual(self.service(), (True, True))
        self.inside("dpkg --purge torc")
        self.assertEqual(self.service(), (False, False))
        self.assertTrue((self.root / "var/lib/torc/data").exists())
        self.assertFalse((self.root / "var/log/torc").exists())

    def test_policy_rc_d_can_forbid_the_start(self):
        self.write("usr/sbin/policy-rc.d", "#!/bin/sh\nexit 101\n", 0o755)
        self.install(1)
        self.assertEqual(self.service(), (True, False))

    def test_an_upgrade_keeps_what_the_administrator_decided(self):
        self.install(1)
        # Earlier packages have left no record with deb-systemd-helper.
        self.inside("systemctl disable --now torc; rm -rf /var/lib/systemd; chown root /etc/torc/torc.conf")
        self.install(2)
        self.assertEqual(self.service(), (False, False))
        self.assertEqual(self.owner_and_mode("etc/torc/torc.conf")[0], "root")

    def test_a_link_in_place_of_the_configuration_is_not_followed(self):
        self.install(1)
        self.write("etc/roots-own", "secret", 0o600)
        for link in ("ln -sf", "ln -f"):
            for earlier_version in ("1", "''"):
                with self.subTest(link=link, earlier_version=earlier_version):
                    self.inside(f"rm /etc/torc/torc.conf; {link} /etc/roots-own /etc/torc/torc.conf; "
                                f"DPKG_MAINTSCRIPT_PACKAGE=torc /torc/DEBIAN/postinst configure {earlier_version}")
                    self.assertEqual(self.owner_and_mode("etc/roots-own"), ("root", 0o600))


if __name__ == "__main__":
    PACKAGING = pathlib.Path(sys.argv.pop(1)).resolve()
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        sys.exit(f"no mount namespace to be had: {os.strerror(ctypes.get_errno())}")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    unittest.main(verbosity=2)
