"""An SMTP server that demands STARTTLS and a login, and prints each message as a line of JSON.

Usage: smtp_server.py PORT CERTIFICATE KEY PASSWORD
"""

import json
import ssl
import sys
from email import message_from_bytes, policy

from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult

port, certificate, key, password = sys.argv[1:]


class Printer:
    async def handle_DATA(self, _server, _session, envelope):
        message = message_from_bytes(envelope.content, policy=policy.default)
        print(json.dumps({"to": envelope.rcpt_tos, "subject": message["subject"], "text": message.get_content()}))
        return "250 OK"


def authenticate(_server, _session, _envelope, _mechanism, login):
    return AuthResult(success=login.password.decode() == password, handled=False)


tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(certificate, key)
settings = {"tls_context": tls, "require_starttls": True, "auth_required": True, "authenticator": authenticate}
Controller(Printer(), "127.0.0.1", int(port), server_hostname="localhost", ready_timeout=60, **settings).start()
sys.stdin.read()
