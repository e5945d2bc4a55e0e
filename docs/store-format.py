#!/usr/bin/env python3
"""An independent reader for etcd-kloset stores, based only on reference/store-format.md.

    pip install cryptography                                      with Python 3.15 or later
    python3 store-format.py FOLDER --passphrase-file F            lists and verifies every snapshot
    python3 store-format.py FOLDER --identity-file F SNAPSHOT --output snapshot.db
    python3 store-format.py FOLDER --identity-file F SNAPSHOT --keys keys.jsonl
    python3 store-format.py FOLDER --passphrase-file F SNAPSHOT --steps
    python3 store-format.py FOLDER --identity-file F --followed    lists the change log

--output writes a file for `etcdutl snapshot restore`. --keys writes one JSON object per key, with key and value in base64.
--steps prints the intermediate keys for decrypting a record. --followed prints each change-log segment and its rows.
This script demonstrates the format. It is slow and holds a whole snapshot in memory, so prefer etcd-kloset for restores.
"""

import argparse
import base64
import hashlib
import hmac
import json
import os
import pathlib
import struct
import sys
from compression import zstd
from functools import cache

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.asymmetric.mlkem import MLKEM768PrivateKey
from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM, ChaCha20Poly1305


class Damaged(Exception):
    pass


def require(condition, sentence):
    if not condition:
        raise Damaged(sentence)


STEPS = None


def step(name, value):
    """With --steps, prints each named value once."""
    if STEPS is not None and name not in STEPS:
        STEPS.add(name)
        print(f"{name}: {value.hex()}")
    return value


def unpacked(packed):
    plain = zstd.decompress(packed[4:])
    require(len(plain) == struct.unpack("<I", packed[:4])[0], "a length is wrong")
    return plain


def sha256(data):
    return hashlib.sha256(data).digest()


# --- Conventions ----------------------------------------------------------------------------------------------------


def lp(*fields):
    """Concatenates the fields, each prefixed with its length as a big-endian u32."""
    out = b""
    for field in fields:
        if isinstance(field, str):
            field = field.encode()
        elif isinstance(field, int):
            field = struct.pack(">I", field)
        out += struct.pack(">I", len(field)) + field
    return out


def hkdf(key, salt, info, length=32):
    secret = hmac.digest(salt or bytes(32), key, "sha256")
    out = block = b""
    for counter in range(1, -(-length // 32) + 1):
        block = hmac.digest(secret, block + info + bytes([counter]), "sha256")
        out += block
    return out[:length]


def derived(key, purpose, *fields, salt=b""):
    return hkdf(key, salt, lp(f"etcd-kloset/v1/{purpose}", *fields))


class Reader:
    """Reads fields from a byte string in sequence."""

    def __init__(self, data):
        self.data, self.at = data, 0

    def take(self, length):
        require(self.at + length <= len(self.data), "bytes are missing")
        self.at += length
        return self.data[self.at - length : self.at]

    def u8(self):
        return self.take(1)[0]

    def u32(self):
        return struct.unpack("<I", self.take(4))[0]

    def u64(self):
        return struct.unpack("<Q", self.take(8))[0]

    def varint(self):
        value = shift = 0
        while True:
            byte = self.u8()
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
            shift += 7

    def sized(self):
        return Reader(self.take(self.varint()))


# --- CRC-32C --------------------------------------------------------------------------------------------------------


def _table():
    for byte in range(256):
        for _ in range(8):
            byte = byte >> 1 ^ (0x82F63B78 if byte & 1 else 0)
        yield byte


TABLE = list(_table())


def crc32c(data, crc=0):
    crc ^= 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ TABLE[(crc ^ byte) & 0xFF]
    return crc ^ 0xFFFFFFFF


def _multiplied(a, b):
    """Multiplies two bit-reversed polynomials modulo the CRC polynomial."""
    product = 0
    while a:
        if a & 0x80000000:
            product ^= b
        a = a << 1 & 0xFFFFFFFF
        b = b >> 1 ^ (0x82F63B78 if b & 1 else 0)
    return product


@cache
def _zeros(length):
    """Returns the factor that advances a CRC by `length` zero bytes."""
    result, square = 0x80000000, 0x00800000
    while length:
        if length & 1:
            result = _multiplied(result, square)
        square = _multiplied(square, square)
        length >>= 1
    return result


def joined_crc(crc, other, length):
    """Returns the CRC of a concatenation, from both CRCs and the length of the second part."""
    return _multiplied(_zeros(length), crc) ^ other


# --- HPKE and X-Wing ------------------------------------------------------------------------------------------------


def x_wing(seed, encapsulated):
    """The shared secret of an encapsulation (1,120 bytes)."""
    expanded = hashlib.shake_256(seed).digest(96)
    own = X25519PrivateKey.from_private_bytes(expanded[64:])
    theirs = encapsulated[1088:]
    return hashlib.sha3_256(
        MLKEM768PrivateKey.from_seed_bytes(expanded[:64]).decapsulate(encapsulated[:1088])
        + own.exchange(X25519PublicKey.from_public_bytes(theirs))
        + theirs
        + own.public_key().public_bytes_raw()
        + bytes.fromhex("5c2e2f2f5e5c")
    ).digest()


def hpke(aead, shared, info):
    """RFC 9180, section 5.1, base mode. Returns a function that exports a secret for a label."""
    suite = b"HPKE" + struct.pack(">HHH", 0x647A, 0x0001, aead)

    def extract(salt, label, key):
        return hmac.digest(salt or bytes(32), b"HPKE-v1" + suite + label + key, "sha256")

    def expand(secret, label, context, length):
        text = struct.pack(">H", length) + b"HPKE-v1" + suite + label + context
        return hmac.digest(secret, text + b"\1", "sha256")[:length]

    schedule = b"\0" + extract(b"", b"psk_id_hash", b"") + extract(b"", b"info_hash", info)
    secret = extract(shared, b"secret", b"")
    return expand, lambda label, length: expand(secret, label, schedule, length)


# --- Key files ------------------------------------------------------------------------------------------------------


def unpadded(text):
    return base64.b64decode(text + "=" * (-len(text) % 4))


def decode_key(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def bech32(text):
    characters = "QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L"
    bits = "".join(f"{characters.index(each):05b}" for each in text[text.rindex("1") + 1 : -6])
    return bytes(int(bits[at : at + 8], 2) for at in range(0, len(bits) - 7, 8))


def file_key(kind, arguments, body, secret):
    """Returns the key that a stanza wraps, or None if the secret is of another type."""
    if kind == "scrypt" and not secret.startswith(b"AGE-SECRET-KEY-"):
        salt, cost = unpadded(arguments[0]), 1 << int(arguments[1])
        salt = b"age-encryption.org/v1/scrypt" + salt
        key = hashlib.scrypt(secret, salt=salt, n=cost, r=8, p=1, maxmem=256 * 8 * cost, dklen=32)
        step("wrapping key", key)
        return ChaCha20Poly1305(key).decrypt(bytes(12), body, None)
    if kind == "mlkem768x25519" and secret.startswith(b"AGE-SECRET-KEY-PQ-1"):
        shared = x_wing(bech32(secret.decode()), unpadded(arguments[0]))
        _, secret_for = hpke(0x0003, shared, b"age-encryption.org/mlkem768x25519")
        return ChaCha20Poly1305(secret_for(b"key", 32)).decrypt(secret_for(b"base_nonce", 12), body, None)
    if kind == "X25519" and secret.startswith(b"AGE-SECRET-KEY-1"):
        own, theirs = X25519PrivateKey.from_private_bytes(bech32(secret.decode())), unpadded(arguments[0])
        salt = theirs + own.public_key().public_bytes_raw()
        shared = own.exchange(X25519PublicKey.from_public_bytes(theirs))
        key = hkdf(shared, salt, b"age-encryption.org/v1/X25519")
        return ChaCha20Poly1305(key).decrypt(bytes(12), body, None)
    return None


def opened_by_age(data, secret):
    """Decrypts an age file with one stanza (https://age-encryption.org/v1). Returns None for a wrong secret."""
    end = data.index(b"\n--- ") + 4
    line_end = data.index(b"\n", end)
    _, stanza, *body = data[: end - 4].decode().split("\n")
    _, kind, *arguments = stanza.split(" ")
    try:
        key = file_key(kind, arguments, unpadded("".join(body)), secret)
    except InvalidTag:
        return None
    if key is None:
        return None
    step("file key", key)
    mac = hmac.digest(hkdf(key, b"", b"header"), data[:end], "sha256")
    require(mac == unpadded(data[end + 1 : line_end].decode()), "the header of a key file was altered")
    nonce, payload = data[line_end + 1 : line_end + 17], data[line_end + 17 :]
    cipher, plain = ChaCha20Poly1305(step("payload key", hkdf(key, nonce, b"payload"))), b""
    pieces = [payload[at : at + 65552] for at in range(0, len(payload), 65552)]
    for number, piece in enumerate(pieces):
        is_last = number == len(pieces) - 1
        plain += cipher.decrypt(number.to_bytes(11, "big") + bytes([is_last]), piece, None)
    return plain


# --- Objects --------------------------------------------------------------------------------------------------------


class Store:
    def __init__(self, folder, secrets):
        self.folder = pathlib.Path(folder)
        line = (self.folder / "kloset.json").read_bytes()
        about = json.loads(line)
        require(about["format"] == 1 and about["suite"] == 1, "the store is of a newer format")
        unsigned = line.rstrip(b"\n")[: -len(',"sha256":""}') - 64] + b"}"
        require(about["sha256"] == sha256(unsigned).hex(), "kloset.json is damaged")
        self.id = bytes.fromhex(about["store"])
        self.keys = self._master_keys(secrets)

    def _master_keys(self, secrets):
        """Returns the master keys of the newest epoch that the secrets unlock."""
        files = sorted(each for each in (self.folder / "keys").iterdir() if each.suffix == ".age")
        found = [keys for file in files for secret in secrets if (keys := self._opened(file, secret))]
        if not found:
            sys.exit("the given secrets decrypt no key file")
        keys = max(found, key=lambda each: each["current"])
        while True:
            data_key = decode_key(keys["epochs"][-1]["dataPrivateKey"])
            secret = derived(decode_key(keys["storeSecret"]), "next-epoch", salt=data_key)
            secret = base64.urlsafe_b64encode(secret).rstrip(b"=")
            of_next = [file for file in files if file.name.startswith(f"epoch-{keys['current'] + 1}-")]
            later = [opened for file in of_next if (opened := self._opened(file, secret))]
            if not later:
                return keys
            keys = later[0]

    def _opened(self, file, secret):
        """Returns the master keys in a key file, or None for a wrong secret."""
        data = file.read_bytes()
        require(file.name.endswith(f"-{sha256(data)[:8].hex()}.age"), f"{file.name} is damaged")
        plain = opened_by_age(data, secret)
        if plain is None:
            return None
        keys = json.loads(plain)
        id = sha256(lp("etcd-kloset/v1/store-id", decode_key(keys["storeSecret"])))[:16]
        require(id == self.id, f"{file.name} is of another store")
        for before, each in zip(keys["epochs"], keys["epochs"][1:]):
            self._require_announced(keys, before, each, file.name)
        return keys

    def _require_announced(self, keys, before, each, name):
        """Checks that the previous epoch's owners did not announce different keys for this epoch."""
        digits = f"{each['epoch']:08}"
        file = self.folder / "epochs" / digits
        announcement = json.loads(file.read_bytes()[9:-96]) if file.exists() else {}
        if "ownerSignature" not in announcement:
            return
        signing = derived(decode_key(keys["storeSecret"]), "announcing-key", salt=decode_key(before["dataPrivateKey"]))
        context = lp("etcd-kloset/v1/context", 1, self.id, "", "announcement", digits, before["epoch"])
        signed = lp("etcd-kloset/v1/keeper", context, f"{announcement['begins']} {announcement['keeperPublicKey']}")
        Ed25519PrivateKey.from_private_bytes(signing).public_key().verify(decode_key(announcement["ownerSignature"]), signed)
        maintenance_key = Ed25519PrivateKey.from_private_bytes(decode_key(each["keeperKey"])).public_key()
        require(decode_key(announcement["keeperPublicKey"]) == maintenance_key.public_bytes_raw(), f"{name} has keys that nobody announced")

    def epoch_keys(self, epoch):
        return next(each for each in self.keys["epochs"] if each["epoch"] == epoch)

    def clusters(self):
        return [Cluster(self, each) for each in sorted(self.folder.glob("clusters/*"))]


class Cluster:
    def __init__(self, store, folder):
        self.store, self.folder, self.id = store, folder, bytes.fromhex(folder.name)

    def records(self):
        folder = self.folder / "snapshots"
        return sorted(folder.iterdir()) if folder.is_dir() else []

    def change_log(self):
        """Returns each segment's head and rows by segment id, including merged segments."""
        segments = {}
        recent = sorted(self.folder.glob("0-recent/*/[0-9]*"))
        for file in sorted(each for each in self.folder.iterdir() if each.is_file()) + recent:
            data = file.read_bytes()
            require(sha256(data[:-32]) == data[-32:], f"followed/{file.name} is damaged")
            read = self.joined if file.name.endswith("-joined") else self.single
            name = file.name if file.parent == self.folder else file.name[len("0000-") :]
            for id, epoch, head, chunk in read(Reader(data[:-32]), name):
                segment_header = json.loads(self.metadata(head, "followed", id, epoch))
                require(sha256(chunk).hex() == segment_header["chunk"], f"followed/{file.name} has other rows than it says")
                kind, index, values, _ = self.opened_chunk(chunk)
                require(kind == 1, "a segment has no rows")
                segments[id] = segment_header, sorted(decode_rows(index, values))
        return sorted(segments.items())

    def single(self, reader, name):
        epoch = self.header(reader, b"KLF")
        return [(name, epoch, reader.take(reader.u32()), reader.data[reader.at :])]

    def joined(self, reader, name):
        epoch = self.header(reader, b"KLJ")
        directory, heads = reader.u32(), reader.u32()
        segments = json.loads(unpacked(reader.take(directory)))["stretches"]
        encrypted_heads = [reader.take(each["head"]) for each in segments]
        signed = reader.data[: reader.at]
        self.require_keeper("joined", name, epoch, signed, reader.take(64))
        chunks = [reader.take(each["chunk"]) for each in segments]
        return [(each["id"], each["epoch"], head, chunk) for each, head, chunk in zip(segments, encrypted_heads, chunks)]

    def context(self, kind, id, epoch):
        return lp("etcd-kloset/v1/context", 1, self.store.id, self.id, kind, id, epoch)

    def header(self, reader, magic):
        """Reads an object header and returns its key epoch."""
        require(reader.take(3) == magic, "an object is of another kind")
        require((reader.u8(), reader.u8()) == (1, 1), "an object is of a newer format")
        return reader.u32()

    def metadata(self, ciphertext, kind, id, epoch):
        """Decrypts encrypted metadata."""
        store_key = step("metadataKey", decode_key(self.store.epoch_keys(epoch)["metadataKey"]))
        own = step("cluster-metadata-key", derived(store_key, "cluster-metadata-key", self.store.id, self.id))
        key = step("metadata-object", derived(own, "metadata-object", salt=step("salt", ciphertext[:32])))
        context = step("context", self.context(kind, id, epoch))
        packed = step("packed summary", AESGCM(key).decrypt(bytes(12), ciphertext[32:], context))
        return unpacked(packed)

    def require_keeper(self, kind, id, epoch, signed, signature):
        maintenance_key = Ed25519PrivateKey.from_private_bytes(decode_key(self.store.epoch_keys(epoch)["keeperKey"]))
        words = lp("etcd-kloset/v1/keeper", self.context(kind, id, epoch), signed)
        maintenance_key.public_key().verify(signature, words)

    def named_by_digest(self, folder, digest):
        data = (self.folder / folder / digest.hex()).read_bytes()
        require(sha256(data) == digest, f"{folder}/{digest.hex()} is damaged")
        return data

    def stand_in(self, folder, digest):
        """Returns the replacement marker of a lost object, or None if it is intact or has no replacement."""
        original = self.folder / folder / digest.hex()
        file = self.folder / "replaced" / digest.hex()
        if not file.exists() or (original.exists() and sha256(original.read_bytes()) == digest):
            return None
        data = file.read_bytes()
        require(sha256(data[:-32]) == data[-32:], f"replaced/{file.name} is damaged")
        epoch = self.header(Reader(data), b"KLM")
        self.require_keeper("replaced", file.name, epoch, data[:-96], data[-96:-32])
        announcement = json.loads(zstd.decompress(data[13:-96]))
        return None if announcement["kind"] == "nothing" else announcement

    def table(self, digest):
        """The rows of each section: main, sub, length, is tombstone, CRC, row hash."""
        mark = self.stand_in("tables", digest)
        if mark is not None:
            return self.table(bytes.fromhex(mark["table"]["digest"]))
        reader = Reader(self.named_by_digest("tables", digest))
        epoch = self.header(reader, b"KLT")
        reader = Reader(self.metadata(reader.take(len(reader.data) - reader.at), "table", "", epoch))
        require(reader.u8() == 1, "a table is of a newer version")
        heads = []
        for _ in range(reader.varint()):
            chunk = reader.take(32)
            heads.append((chunk, *(reader.varint() for _ in range(6))))
        return [self._section(reader, head) for head in heads]

    @staticmethod
    def _section(reader, head):
        _, _, count, _, _, _, columns = head
        end = reader.at + columns
        mains, total = [], 0
        for _ in range(count):
            total += reader.varint()
            mains.append(total)
        subs = [reader.varint() for _ in range(count)]
        lengths = [reader.varint() for _ in range(count)]
        crcs = [reader.u32() for _ in range(count)]
        hashes = [reader.take(16) for _ in range(count)]
        require(reader.at == end, "a section has another length")
        return [
            (main, sub, length >> 1, bool(length & 1), crc, hash)
            for main, sub, length, crc, hash in zip(mains, subs, lengths, crcs, hashes)
        ]

    def chunk(self, digest):
        """Returns a chunk's kind, its two sections, and the key of its row hashes."""
        return self.opened_chunk(self.named_by_digest("chunks", digest))

    def opened_chunk(self, data):
        reader = Reader(data)
        epoch = self.header(reader, b"KLC")
        kind = reader.u8()
        sizes = [(reader.u32(), reader.u32()) for _ in range(2)]
        head = reader.data[: reader.at]
        keys = self.store.epoch_keys(epoch)
        shared = x_wing(decode_key(keys["dataPrivateKey"]), reader.take(1120))
        expand, secret_for = hpke(0xFFFF, shared, self.context("chunk", "", epoch))
        exporter = secret_for(b"exp", 32)
        sections = []
        for number, (plain, encrypted_size) in enumerate(sizes):
            key = expand(exporter, b"sec", lp("etcd-kloset/v1/chunk-section", number, 2), 32)
            sections.append(zstd.decompress(AESGCM(key).decrypt(bytes(12), reader.take(encrypted_size), head)))
            require(len(sections[-1]) == plain, "a length is wrong")
        own = derived(decode_key(keys["idKey"]), "cluster-row-id-key", self.store.id, self.id)
        return kind, Reader(sections[0]), Reader(sections[1]), derived(own, "row-hash")


# --- Rows -----------------------------------------------------------------------------------------------------------


def varint(value):
    out = b""
    while value > 0x7F:
        out += bytes([value & 0x7F | 0x80])
        value >>= 7
    return out + bytes([value])


def message(*fields):
    """Encodes a KeyValue message from field numbers and values, omitting defaults."""
    out = b""
    for number, value in fields:
        if isinstance(value, bytes) and value:
            out += varint(number << 3 | 2) + varint(len(value)) + value
        elif not isinstance(value, bytes) and value:
            out += varint(number << 3) + varint(value)
    return out


def decode_fields(message):
    """Returns the first value of each field, for a message in any encoding."""
    reader, found = Reader(message), {}
    while reader.at < len(message):
        tag = reader.varint()
        require(tag & 7 in (0, 2), "a row is no KeyValue")
        found.setdefault(tag >> 3, reader.sized().data if tag & 7 else reader.varint())
    return found


def decode_rows(index, values):
    """Decodes each row of a chunk: (main, sub), its bbolt key and value, and its user key and value."""
    count, base = index.varint(), index.varint()
    columns = [index.sized() for _ in range(10)]
    flags, shared, rest, keys, mains, subs, created, versions, leases, lengths = columns
    key = b""
    for _ in range(count):
        flag = flags.u8()
        key = key[: shared.varint()] + keys.take(rest.varint())
        main, sub, value = base + mains.varint(), subs.varint(), values.take(lengths.varint())
        row_key = struct.pack(">Qc", main, b"_") + struct.pack(">Q", sub) + (b"t" if flag & 1 else b"")
        if flag & 2:
            fields = decode_fields(value)
            yield (main, sub), row_key, value, fields.get(1, b""), fields.get(5, b"")
        elif flag & 1:
            yield (main, sub), row_key, message((1, key)), key, b""
        else:
            create, version = main - created.varint(), versions.varint()
            lease = leases.u64() if flag & 4 else 0
            fields = (1, key), (2, create), (3, main), (4, version), (5, value), (6, lease)
            yield (main, sub), row_key, message(*fields), key, value


def decode_blocks(index, values):
    for _ in range(index.varint()):
        number, length = index.varint(), index.varint()
        yield (number, 0), b"", values.take(length), b"", b""


def decode_buckets(index, values):
    for _ in range(index.varint()):
        name = index.sized().data
        index.u64()
        lengths = [(index.varint(), index.varint()) for _ in range(index.varint())]
        yield name, [(values.take(key), values.take(value)) for key, value in lengths]


def is_in(bits, row):
    """Whether a live map has a row."""
    return bits is None or bool(bits[row >> 3] >> (row & 7) & 1)


# --- Snapshots ------------------------------------------------------------------------------------------------------


class Snapshot:
    def __init__(self, cluster, file):
        self.cluster, self.id = cluster, file.name
        data = file.read_bytes()
        require(sha256(data[:-32]) == data[-32:], f"the record {file.name} is damaged")
        reader = Reader(data[:-32])
        epoch = cluster.header(reader, b"KLS")
        summary, map, needed = (reader.take(size) for size in [reader.u32() for _ in range(3)])
        self.summary = json.loads(cluster.metadata(summary, "snapshot-summary", self.id, epoch))
        named = derived_id(cluster.store, self.summary["cluster"])
        require(named == cluster.id, "a record names another cluster than that of its folder")
        self._map = Reader(cluster.metadata(map, "snapshot-map", f"{self.id}/{sha256(needed).hex()}", epoch))
        reader = Reader(needed)
        self._needed = [(reader.u8(), reader.take(32), reader.varint())[1] for _ in range(reader.varint())]

    def read(self):
        """The live rows in revision order, and the buckets but `key`."""
        map = Reader(self._map.data)
        require(map.u8() == 1, "a map is of a newer version")
        tables = [self.cluster.table(self._needed[map.varint()]) for _ in range(map.varint())]
        rows = []
        for _ in range(map.varint()):
            digest, table, section = self._needed[map.varint()], map.varint(), map.varint()
            count = map.varint()
            for _ in range(3):
                map.varint()  # bytes, first main, first sub
            live = map.take(-(-count // 8)) if map.u8() else None
            rows += self._live_rows(*self._in_place(digest, tables[table], section, live, count))
        buckets = {}
        for _ in range(map.varint()):
            _, index, values, _ = self.cluster.chunk(self._needed[map.varint()])
            buckets.update(decode_buckets(index, values))
        return sorted(rows), buckets

    def _in_place(self, digest, table, section, live, count):
        """Returns a chunk with its section and live map, using its replacement if it is lost."""
        mark = self.cluster.stand_in("chunks", digest)
        if mark is None:
            return digest, table[section], live
        kept_rows = base64.b64decode(mark["held"]) if "held" in mark else None
        bits = [is_in(live, row) for row in range(count) if is_in(kept_rows, row)]
        packed = bytes(sum(bit << at for at, bit in enumerate(bits[i : i + 8])) for i in range(0, len(bits), 8))
        table = self.cluster.table(bytes.fromhex(mark["table"]["digest"]))
        return self._in_place(bytes.fromhex(mark["chunk"]["digest"]), table, 0, packed, mark["rows"])

    def _live_rows(self, digest, section, live):
        kind, index, values, hash_key = self.cluster.chunk(digest)
        stored = sorted(decode_rows(index, values) if kind == 1 else decode_blocks(index, values), key=lambda row: row[:2])
        require(len(stored) == len(section), "a chunk and its section differ")
        for at, (row, (main, sub, length, _, crc, row_hash)) in enumerate(zip(stored, section)):
            if not is_in(live, at):
                continue
            revision, key, value, user_key, user_value = row
            require(revision == (main, sub) and len(key + value) == length, "a row is not that of its table")
            require(sha256(hash_key + key + value)[:16] == row_hash, "a row has another hash")
            require(crc32c(key + value) == crc, "a row has another CRC")
            yield revision, key, value, crc, user_key, user_value


def derived_id(store, name):
    fields = lp("etcd-kloset/v1/cluster-id", store.id, name)
    return hmac.digest(decode_key(store.keys["nameKey"]), fields, "sha256")[:16]


def status_hash(rows, buckets, names):
    """CRC-32C over all buckets by name: the name, then key and value of each row."""
    crc = 0
    for name in sorted(names):
        crc = crc32c(name, crc)
        if name == b"key":
            for _, key, value, row_crc, _, _ in rows:
                crc = joined_crc(crc, row_crc, len(key + value))
        else:
            for key, value in buckets[name]:
                crc = crc32c(value, crc32c(key, crc))
    return crc


def current(rows, revision):
    """The newest row of each user key at a revision, unless it is a tombstone, by user key."""
    newest = {}
    for row in rows:
        if row[0][0] <= revision:
            newest[row[4]] = row
    return {key: row for key, row in newest.items() if len(row[1]) == 17}


def hash_kv(rows, revision, compacted):
    """Returns the HashKV for a revision and a compaction revision."""
    kept = {row[0] for row in current(rows, revision).values()}
    crc = crc32c(b"key")
    for at, key, value, row_crc, _, _ in rows:
        if at[0] > revision:
            break
        if at[0] <= compacted:
            if kept and at not in kept:
                continue
            if at[0] == compacted and len(key) == 18:
                continue
        crc = joined_crc(crc, row_crc, len(key + value))
    return crc


# --- A bbolt file ---------------------------------------------------------------------------------------------------


class BoltFile:
    """Builds a bbolt file from the rows and the sequence of each bucket, in name order."""

    def __init__(self, page_size, buckets):
        self.page_size = page_size
        # The two meta pages are written last, because they point to the root.
        self.pages = [bytes(page_size)] * 2
        rows = [
            (1, name, struct.pack("<QQ", self.tree([(0, *row) for row in rows]), sequence))
            for name, rows, sequence in buckets
        ]
        root = self.tree(rows)
        count = len(self.pages)
        for number in range(2):
            meta = struct.pack("<IIIIQQQQQ", 0xED0CDAED, 2, page_size, 0, root, 0, 2**64 - 1, count, number)
            checksum = 0xCBF29CE484222325
            for byte in meta:
                checksum = (checksum ^ byte) * 0x100000001B3 % 2**64
            page = struct.pack("<QHHI", number, 4, 0, 0) + meta + struct.pack("<Q", checksum)
            self.pages[number] = page.ljust(page_size, b"\0")

    def page(self, flags, elements):
        """Appends a page and returns its number. Each element is the header fields after its position, and its data."""
        heads = data = b""
        for at, (before, after, content) in enumerate(elements):
            heads += before + struct.pack("<I", 16 * (len(elements) - at) + len(data)) + after
            data += content
        number, length = len(self.pages), 16 + len(heads) + len(data)
        page_count = -(-length // self.page_size)
        page = struct.pack("<QHHI", number, flags, len(elements), page_count - 1) + heads + data
        page = page.ljust(page_count * self.page_size, b"\0")
        self.pages += [page[at : at + self.page_size] for at in range(0, len(page), self.page_size)]
        return number

    def tree(self, rows):
        """Appends the pages of a bucket and returns the number of its root."""
        leaves = self.level(
            2,
            [
                (key, (struct.pack("<I", flags), struct.pack("<II", len(key), len(value)), key + value))
                for flags, key, value in rows
            ],
        )
        while len(leaves) > 1:
            children = [(key, (b"", struct.pack("<IQ", len(key), number), key)) for key, number in leaves]
            leaves = self.level(1, children)
        return leaves[0][1]

    def level(self, flags, elements):
        """Fills pages with at least two elements each, and returns the first key and the number of each page."""
        groups, room = [[]], self.page_size - 16
        for key, element in elements:
            size = 16 + len(element[2])
            if size > room and len(groups[-1]) > 1:
                groups.append([])
                room = self.page_size - 16
            groups[-1].append((key, element))
            room -= size
        if len(groups) > 1 and len(groups[-1]) == 1:
            groups[-2:] = [groups[-2] + groups[-1]]
        return [(group[0][0] if group else b"", self.page(flags, [each for _, each in group])) for group in groups]


def database(summary, rows, buckets):
    """Returns a snapshot's database file, without the trailing SHA-256."""
    if summary["encoding"] == "opaque":
        return b"".join(row[2] for row in rows)
    contents = {**buckets, b"key": [row[1:3] for row in rows]}
    named = sorted((each["name"].encode("latin-1"), int(each["sequence"])) for each in summary["buckets"])
    return b"".join(BoltFile(summary["pageSize"], [(name, contents[name], at) for name, at in named]).pages)


def keys_text(summary, rows):
    def text(data):
        return base64.b64encode(data).decode()

    found = sorted(current(rows, summary["revision"]).items())
    return "".join(json.dumps({"key": text(key), "value": text(row[5])}) + "\n" for key, row in found)


def verified(snapshot):
    """Reads and verifies a snapshot. Returns its description, its rows and its other buckets."""
    summary = snapshot.summary
    rows, buckets = snapshot.read()
    report = {key: summary[key] for key in ("id", "cluster", "time", "encoding", "revision")}
    for file in summary["attachments"]:
        chunks = [snapshot.cluster.chunk(bytes.fromhex(each)) for each in file["chunks"]]
        content = b"".join(row[2] for _, index, values, _ in chunks for row in decode_blocks(index, values))
        require(sha256(content).hex() == file["sha256"], f"the attached file {file['name']} is damaged")
        if file.get("encrypted"):
            snapshot.cluster.opened_chunk(content.split(b"\n", 1)[1])
    if summary["encoding"] == "opaque":
        file = database(summary, rows, buckets)
        require(sha256(file).hex() == summary["stream"]["sha256"], "the file has another SHA-256")
        return {**report, "bytes": len(file)}, rows, buckets
    require(len(rows) == summary["rows"]["total"], "rows are missing")
    names = [each["name"].encode("latin-1") for each in summary["buckets"]]
    status = status_hash(rows, buckets, names)
    require(status == summary["statusHash"], "the status hash differs")
    hashes = []
    for answer in summary["hashKV"]:
        own = hash_kv(rows, answer["revision"], answer["compactRevision"])
        require((own == answer["hash"]) == answer["equal"], "HashKV differs")
        hashes.append(own)
    return {**report, "rows": len(rows), "statusHash": status, "hashKV": hashes}, rows, buckets


def text_in(file):
    """Returns the text of a secret file, without its byte-order mark."""
    data = pathlib.Path(file).read_bytes()
    return data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig")


def print_followed(store):
    """Prints one line for each segment, and one for each of its rows."""
    for folder in sorted(store.folder.glob("followed/*")):
        cluster = Cluster(store, folder)
        for id, (segment_header, rows) in cluster.change_log():
            print(json.dumps({"id": id, **segment_header, "rows": len(rows)}))
            for revision, row_key, _, key, value in rows:
                deleted = {"deleted": True} if len(row_key) == 18 else {"value": base64.b64encode(value).decode()}
                print(json.dumps({"revision": revision, "key": base64.b64encode(key).decode(), **deleted}))


def private(path, flags):
    return os.open(path, flags, 0o600)


def main():
    parser = argparse.ArgumentParser(description="Lists and verifies the snapshots of a store in a folder.")
    parser.add_argument("store")
    parser.add_argument("snapshot", nargs="?", help="its id; default: all")
    parser.add_argument("--passphrase-file", action="append", default=[])
    parser.add_argument("--identity-file", action="append", default=[])
    parser.add_argument("--output", help="a new file for one snapshot, as `etcdctl snapshot save` writes it")
    parser.add_argument("--keys", help="a new file for the keys and values of one snapshot")
    parser.add_argument("--steps", action="store_true", help="print the intermediate keys for one snapshot's record")
    parser.add_argument("--followed", action="store_true", help="list the change log instead of the snapshots")
    given = parser.parse_intermixed_args()
    if (given.output or given.keys or given.steps) and not given.snapshot:
        parser.error("--output, --keys and --steps need a snapshot")
    if given.steps:
        global STEPS
        STEPS = set()
    secrets = [text_in(file).encode().splitlines()[0] for file in given.passphrase_file]
    for file in given.identity_file:
        secrets += [line for line in text_in(file).encode().split() if line.startswith(b"AGE-SECRET-KEY-")]
    store = Store(given.store, secrets)
    if given.followed:
        print_followed(store)
        return
    found = False
    for cluster in store.clusters():
        for record in cluster.records():
            if given.snapshot in (None, record.name):
                found = True
                snapshot = Snapshot(cluster, record)
                report, rows, buckets = verified(snapshot)
                print(json.dumps(report, ensure_ascii=False))
                if given.output:
                    data = database(snapshot.summary, rows, buckets)
                    with open(given.output, "xb", opener=private) as file:
                        file.write(data + sha256(data))
                if given.keys:
                    with open(given.keys, "x", opener=private) as file:
                        file.write(keys_text(snapshot.summary, rows))
    if not found:
        sys.exit("there is no such snapshot")


if __name__ == "__main__":
    main()
