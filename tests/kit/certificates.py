"""Certificates for tests, made by a certificate authority of their own."""
import os
import subprocess


def authority(folder, name, usage="serverAuth"):
    """Makes a certificate authority and a certificate for this machine's own address: files of the three parts."""
    def openssl(*args):
        subprocess.run(["openssl", *args], check=True, capture_output=True, cwd=folder)

    with open(os.path.join(folder, "extensions"), "w", encoding="utf-8") as file:
        file.write(f"basicConstraints=critical,CA:FALSE\nextendedKeyUsage={usage}\nsubjectAltName=DNS:localhost,IP:127.0.0.1\n")
    # With -addext, the result would depend on the system's configuration file, which differs for LibreSSL on macOS.
    with open(os.path.join(folder, "ca.conf"), "w", encoding="utf-8") as file:
        file.write("[req]\ndistinguished_name=name\nx509_extensions=ca\n[name]\n[ca]\n"
                   "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign,cRLSign\nsubjectKeyIdentifier=hash\n")
    openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", f"/CN={name}", "-keyout", f"{name}-ca.key", "-out", f"{name}-ca.pem",
            "-sha256", "-config", "ca.conf")
    openssl("req", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-keyout", f"{name}.key", "-out", f"{name}.csr")
    openssl("x509", "-req", "-in", f"{name}.csr", "-CA", f"{name}-ca.pem", "-CAkey", f"{name}-ca.key", "-CAcreateserial", "-days", "2",
            "-sha256", "-extfile", "extensions", "-out", f"{name}.pem")
    return [os.path.join(folder, f"{name}{part}") for part in ("-ca.pem", ".pem", ".key")]
