"""Certificates for a test: an authority, and what it signs."""
import subprocess
import time

LOOPBACK = ("DNS:localhost", "IP:127.0.0.1")


class Authority:
    """Its files lie in `root`: ca.crt, and NAME.crt and NAME.key of each that it signs."""

    def __init__(self, root, name="ca"):
        self.root, self.name = root, name
        self._run("req", "-x509", *self._new_key(name), "-days", "2", "-subj", f"/CN={name}", "-out",
                  self.file(name, "crt"))

    def file(self, name, kind):
        return str(self.root / f"{name}.{kind}")

    @property
    def certificate(self):
        return self.file(self.name, "crt")

    def sign(self, name, subject=None, uris=(), hosts=LOOPBACK):
        """Anew, if there's one of that name: the files are other ones then."""
        request = self.file(name, "csr")
        alternatives = [*(f"URI:{uri}" for uri in uris), *hosts]
        names = ["-addext", "subjectAltName=" + ",".join(alternatives)] if alternatives else []
        self._run("req", *self._new_key(name), "-subj", f"/CN={subject or name}", "-out", request, *names)
        self._run("x509", "-req", "-copy_extensions", "copy", "-in", request, "-days", "2", "-CA", self.certificate,
                  "-CAkey", self.file(self.name, "key"), "-CAcreateserial", "-out", self.file(name, "crt"))
        return self.file(name, "crt"), self.file(name, "key")

    def sign_for(self, name, start, end):
        """As sign(), but valid from `start` until `end`, both in seconds from now."""
        request, settings, index = (self.file(name, kind) for kind in ("csr", "cnf", "index"))
        with open(index, "w"), open(settings, "w") as out:
            out.write(f"[ca]\ndefault_ca = own\n[own]\ndatabase = {index}\nserial = {self.file(name, 'srl')}\n"
                      "copy_extensions = copy\npolicy = any\n[any]\ncommonName = supplied\n")
        self._run("req", *self._new_key(name), "-subj", f"/CN={name}", "-out", request,
                  "-addext", "subjectAltName=" + ",".join(LOOPBACK))
        start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + offset)) for offset in (start, end))
        self._run("ca", "-batch", "-notext", "-preserveDN", "-rand_serial", "-md", "sha256", "-config", settings,
                  "-cert", self.certificate, "-keyfile", self.file(self.name, "key"), "-in", request, "-outdir",
                  self.root, "-startdate", start, "-enddate", end, "-out", self.file(name, "crt"))
        return self.file(name, "crt"), self.file(name, "key")

    def _new_key(self, name):
        return "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", self.file(name, "key")

    @staticmethod
    def _run(*words):
        subprocess.run(["openssl", *words], check=True, capture_output=True)
