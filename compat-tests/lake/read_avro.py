"""Prints each record of the Avro files below a folder as JSON, after its file's name and codec."""

import json
import pathlib
import sys

import fastavro

folder = pathlib.Path(sys.argv[1])
for path in sorted(folder.rglob("*.avro")):
    with path.open("rb") as file:
        reader = fastavro.reader(file)
        for record in reader:
            text = json.dumps(record, default=str, separators=(",", ":"))
            print(path.relative_to(folder), reader.codec, text, sep="\t")
