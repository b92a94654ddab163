"""Prints each row of the files below a folder as JSON, as pyarrow reads them together."""

import json
import pathlib
import sys

import pyarrow
import pyarrow.json
import pyarrow.parquet


def table_of(path):
    if path.suffix == ".parquet":
        return pyarrow.parquet.ParquetFile(path).read()
    return pyarrow.json.read_json(path)


paths = sorted(pathlib.Path(sys.argv[1]).rglob("*+*"))
tables = [table_of(path) for path in paths if ".keys" not in path.suffixes]
table = pyarrow.concat_tables(tables, promote_options="permissive")
table.validate(full=True)
for row in table.to_pylist():
    print(json.dumps(row, default=str, separators=(",", ":")))
