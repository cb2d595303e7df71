"""Intel's Provisioning Certification Service, or a cache of it, answering with the collateral of its server."""

import json
from http.server import BaseHTTPRequestHandler
from urllib.parse import quote


class PcsHandler(BaseHTTPRequestHandler):
    def do_GET(self):
        collateral = json.loads(self.server.collateral)

        def signed(name, part):
            return f'{{"{name}":{collateral[part]},"signature":"{collateral[f"{part}_signature"]}"}}'.encode()

        answers = {
            "/sgx/certification/v4/rootcacrl": collateral["root_ca_crl"].encode(),
            "/sgx/certification/v4/pckcrl": bytes.fromhex(collateral["pck_crl"]),
            "/tdx/certification/v4/tcb": signed("tcbInfo", "tcb_info"),
            "/tdx/certification/v4/qe/identity": signed("enclaveIdentity", "qe_identity"),
        }
        body = answers[self.path.partition("?")[0]]

        self.send_response(200)
        self.send_header("SGX-PCK-CRL-Issuer-Chain", quote(collateral["pck_crl_issuer_chain"]))
        self.send_header("TCB-Info-Issuer-Chain", quote(collateral["tcb_info_issuer_chain"]))
        self.send_header("SGX-Enclave-Identity-Issuer-Chain", quote(collateral["qe_identity_issuer_chain"]))
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass
