"""A proof may disclose private fields, so its file is its owner's alone."""

import unittest
from pathlib import Path
from tempfile import TemporaryDirectory

from minidlt.proofs import Proof, RecordProof


class SavedProofs(unittest.TestCase):
    def test_only_the_owner_can_read_a_saved_proof(self):
        with TemporaryDirectory() as folder:
            path = Path(folder) / "proof.json"
            for proof in Proof("one", ""), RecordProof("two", ""):
                proof.save(path)
                self.assertEqual((path.read_text(), path.stat().st_mode & 0o777), (proof.text, 0o600))
                path.chmod(0o644)
