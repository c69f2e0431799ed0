"""Holds the reader and the writer of workbooks against LibreOffice and openpyxl.

    python workbooks.py PROGRAM

Each cell is read as the value that they show or hold, or is refused with its line; it is refused only if it has no clear
value. What `export` writes opens in both with the values on the ledger.
"""

import json
import random
import re
import socket
import subprocess
import sys
import tempfile
import time
import warnings
from collections.abc import Iterator
from contextlib import chdir
from datetime import UTC, date, datetime, timedelta
from datetime import time as clock
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import openpyxl
import xlsxwriter
from openpyxl.styles.numbers import BUILTIN_FORMATS
from openpyxl.utils.datetime import CALENDAR_MAC_1904, CALENDAR_WINDOWS_1900
from openpyxl.utils.escape import unescape

PROGRAM = Path(sys.argv[1]).resolve()
USER = ["--as", "net/users/trader"]


def built_in(*ids: int) -> list[str]:
    return [BUILTIN_FORMATS[id] for id in ids]


# A sheet for each sort, with a column for each format, and a row for each number. A row is refused as a whole.
FORMATS = {
    "numbers": [
        # With 42 and 44 among them, LibreOffice 7.4 hangs.
        *built_in(*range(12), *range(37, 42), 43, 48, 49),
        *("#,##0.00 " + unit for unit in "EUR USD GBP CHF SEK DKK DM € kg mm m h s d days pcs".split()),
        *(unit + " #,##0.00" for unit in "EUR CHF MYR Rs. R$ kr".split()),
        *r'0.0"h"|0\ \d\a\y\s|0.0_m|*s0.0|General" m"|General kg|#,##0,"k"|0.00E+00|;;;'.split("|"),
        *'[$€-407] #,##0.00|[$USD] 0.00|[$-409]0.0|[Red]0.0;[Blue]-0.0;"none"|[Magenta]0|[Color12]0'.split("|"),
        '[>=1000000]0.0,,"M";[>=1000]0.0,"K";0',
    ],
    "fractions": [*built_in(12, 13), "# ?/8"],
    "days": [
        *built_in(14, 15, 16, 17, 22),
        *r'yyyy-mm-dd|DD.MM.YYYY|d/m/yy;@|mmm|dddd|yyyy|yyyy\-mm\-dd\ hh:mm:ss.000|yyyy-mm-dd"T"hh:mm:ss"Z"'.split("|"),
        *r'[$-F800]dddd\,\ mmmm\ dd\,\ yyyy|[$-407]d. mmmm yyyy|[Red]yyyy-mm-dd|yyyy"年"m"月"d"日"'.split("|"),
        '[$-411]ggge"年"m"月"d"日"',
    ],
    "times": [*built_in(18, 19, 20, 21, 45), "hh:mm:ss.000", "[$-F400]h:mm:ss\\ AM/PM", "mm:ss.0", 'h"h"mm'],
    "durations": [*built_in(46), "[h]:mm", "[hh]:mm;[Red]-[hh]:mm", "[m]:ss", "[s]", "[ss].00"],
    "conditions": ["[<1]hh:mm;yyyy-mm-dd", "[<1]hh:mm:ss;yyyy-mm-dd hh:mm"],
}
SMALL = [0, 1e-9, 0.1, 0.25, 0.5 + 1.5 / 86_400, 1, 1.25, -0.25, -1, 1234.5, -1234.5]
AROUND_1900 = [41, 59, 59.5, 60, 61, 366, 367, 1461, 1462]
DAYS = [-693_594, -693_593, -115_859, -4623, -4623.25, 36_585, 46_083, 46_083.395_833_333_336, 2_957_003, 2_958_465]
NUMBERS = [*SMALL, *AROUND_1900, *DAYS, 2_958_466, 20_260_302]
# It also hangs if all formats get these.
EXTREME = [5e-300, 123_456_789_012_345, 1e15, -1e21, 1.5e300]
# Cells that get their formats from openpyxl, and identifiers.
TEXTS = ["007", " a  b ", "a\nb", "a\tb", "1e3", "2026-03-02", "TRUE", "'x", '<&>"', "Müller 中 😀", "x" * 3000]
MOMENTS = [date(1887, 5, 4), datetime(2026, 3, 2, 9, 30, 15, 250_000), clock(9, 30), timedelta(hours=-26, seconds=1)]
IDENTIFIERS = [(71, "00000"), (40004, "00-00-00"), (1067, '"D-"00000'), (123456789, "000\\-00\\-0000")]

OFFICE, TABLE, TEXT = (f"{{urn:oasis:names:tc:opendocument:xmlns:{name}:1.0}}" for name in ("office", "table", "text"))
Sheets = dict[str, list[list[Any]]]
faults: list[str] = []


def fault(what: str) -> None:
    print(what, flush=True)
    faults.append(what)


def minidlt(*words: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([PROGRAM, *words], capture_output=True, text=True, timeout=60)


def convert(to: str, *files: Path) -> list[Path]:
    """Has LibreOffice save the files in another format."""
    folder = Path(tempfile.mkdtemp(prefix="libreoffice-", dir="."))
    settings = f"-env:UserInstallation={Path('settings').resolve().as_uri()}"
    # `timeout` also ends the processes that LibreOffice starts.
    command = [
        "timeout",
        "--signal=KILL",
        "180",
        "soffice",
        settings,
        "--headless",
        "--convert-to",
        to,
        "--outdir",
        folder,
        *files,
    ]
    subprocess.run(command, check=True, capture_output=True)
    converted = [folder / file.with_suffix(f".{to}").name for file in files]
    assert all(file.exists() for file in converted), f"LibreOffice cannot open all of {files}"
    return converted


def text_of(element: ElementTree.Element) -> str:
    signs = {f"{TEXT}s": " " * int(element.get(f"{TEXT}c", 1)), f"{TEXT}tab": "\t", f"{TEXT}line-break": "\n"}
    return signs.get(element.tag, element.text or "") + "".join(text_of(part) + (part.tail or "") for part in element)


def moment(text: str) -> datetime | timedelta | None:
    """A date or a duration, in our notation or that of OpenDocument. `None` if it is neither."""
    if found := re.fullmatch(r"(-?)(?:PT)?(\d+)[:H](\d+)[:M]([\d.]+)S?", text):
        hours, minutes, seconds = map(float, found.groups()[1:])
        return timedelta(hours=hours, minutes=minutes, seconds=seconds) * (-1 if found[1] else 1)
    return datetime.fromisoformat(text) if re.match(r"(?!0000)\d{4}-\d\d-\d\d", text) else None


def held(cell: ElementTree.Element) -> Any:
    match cell.get(f"{OFFICE}value-type"):
        case "float" if shown(cell) in ("TRUE", "FALSE"):
            return shown(cell) == "TRUE"
        case "float" | "percentage" | "currency":
            return float(cell.attrib[f"{OFFICE}value"])
        case "date" | "time" as kind:
            return moment(cell.attrib[f"{OFFICE}{kind}-value"])
        case "boolean":
            return cell.get(f"{OFFICE}boolean-value") == "true"
    return shown(cell)


def shown(cell: ElementTree.Element) -> str:
    return "\n".join(map(text_of, cell.iter(f"{TEXT}p")))


def repeated(elements: Iterator[ElementTree.Element], what: str) -> list[ElementTree.Element]:
    # Empty ones are repeated up to the end of the sheet.
    return [one for one in elements for _ in range(min(int(one.get(f"{TABLE}number-{what}-repeated", 1)), 200))]


def in_libreoffice(file: Path) -> Sheets:
    """The cells of each sheet, as elements of OpenDocument."""
    return {
        table.attrib[f"{TABLE}name"]: [
            repeated(row.iter(f"{TABLE}table-cell"), "columns")
            for row in repeated(table.iter(f"{TABLE}table-row"), "rows")
        ]
        for table in ElementTree.parse(convert("fods", file)[0]).iter(f"{TABLE}table")
    }


def in_openpyxl(file: Path) -> Sheets:
    book = openpyxl.load_workbook(file, data_only=True)
    return {sheet.title: [list(row) for row in sheet.iter_rows(values_only=True)] for sheet in book}


def in_minidlt(file: Path, sheet: str, line: int, columns: int) -> list[Any] | None:
    """The values of a row. `None` if it is refused."""
    names = [f"c{column}" for column in range(columns)]
    flags = ["--sheet", sheet, "--rows", f"{line}-{line}", "--names", ",".join(names)]
    done = minidlt("submit", *USER, "--check", file, *flags)
    if done.returncode != 0:
        assert f": line {line}: " in done.stderr, f"{file}, {sheet}: refused without line {line}: {done.stderr}"
        return None
    record = json.loads(done.stdout.split("\n")[0])
    return [record[name] for name in names]


def is_same(ours: Any, theirs: Any) -> bool:
    if isinstance(theirs, clock):
        theirs = datetime.combine(date.min, theirs) - datetime.min
    if isinstance(theirs, datetime | timedelta):
        ours = moment(ours) if isinstance(ours, str) else None
        # LibreOffice writes hundredths of seconds.
        return type(ours) is type(theirs) and abs(ours - theirs) <= timedelta(milliseconds=10)
    if type(theirs) in (int, float) and type(ours) in (int, float):
        # And it writes 15 digits.
        return abs(ours - theirs) <= abs(theirs) * 1e-14
    return type(ours) is type(theirs) and ours == theirs


def numbers_of(sort: str) -> list[float]:
    return NUMBERS + EXTREME if sort == "numbers" else NUMBERS


def write_formats(file: Path, epoch: datetime) -> Path:
    book = openpyxl.Workbook()
    book.epoch = epoch
    for sort, formats in FORMATS.items():
        sheet = book.create_sheet(sort)
        for line, number in enumerate(numbers_of(sort), 1):
            for column, code in enumerate(formats, 1):
                sheet.cell(line, column, number).number_format = code
    book.save(file)
    return file


def may_be_refused(number: float, is_1904: bool, is_by_libreoffice: bool) -> bool:
    """Whether a number that has the format of a date is none, or not clearly one."""
    day = number + 1462 * is_1904
    is_disputed = not is_1904 and (1 if is_by_libreoffice else 60) <= day < 61
    return number == 0 or is_disputed or not -693_593 <= day < 2_958_466


def check_formats(file: Path, is_1904: bool, is_by_libreoffice: bool) -> None:
    libreoffice, other = in_libreoffice(file), in_openpyxl(file) if file.suffix == ".xlsx" else None
    for sort, formats in FORMATS.items():
        is_number = sort in ("numbers", "fractions")
        for row, number in enumerate(numbers_of(sort)):
            values = in_minidlt(file, sort, row + 1, len(formats))
            if values is None:
                if is_number or not may_be_refused(number, is_1904, is_by_libreoffice):
                    fault(f"{file}: {number} is refused among the {sort}")
                continue
            for column, (code, ours) in enumerate(zip(formats, values, strict=True)):
                right = [held(libreoffice[sort][row][column])]
                # openpyxl takes some units for dates. Where both see a date or a time, either counts.
                if other and not is_number:
                    right.append(other[sort][row][column])
                # With a condition, LibreOffice holds a negative time as its number of days.
                if sort == "conditions" and isinstance(right[0], float):
                    right.append(timedelta(days=right[0]))
                if not any(is_same(ours, theirs) for theirs in right):
                    fault(f"{file}: {number} as {code} is read as {ours!r}, not as one of {right}")


def check_types() -> None:
    seed = random.randrange(1 << 32)
    print(f"seed of the days: {seed}")
    days = [date.fromordinal(day) for day in random.Random(seed).sample(range(1, date.max.toordinal()), 100)]
    values = [*TEXTS, True, False, *MOMENTS]
    files = [Path("types.xlsx"), Path("iso-dates.xlsx")]
    for file in files:
        book = openpyxl.Workbook()
        book.iso_dates = file == files[1]
        book.active.append(values)
        book.create_sheet("days").append([day for day in days if not date(1899, 12, 30) <= day < date(1900, 3, 1)])
        sheet = book.create_sheet("identifiers")
        for column, (number, code) in enumerate(IDENTIFIERS, 1):
            sheet.cell(1, column, number).number_format = code
        book.save(file)
    for file in [*files, *convert("xlsx", files[0]), *convert("ods", files[0])]:
        libreoffice = in_libreoffice(file)
        for sheet, [row] in in_openpyxl(file if file in files else files[0]).items():
            if sheet == "identifiers" and file.suffix == ".xlsx":
                row = [shown(cell) for cell in libreoffice[sheet][0][: len(row)]]
            read = in_minidlt(file, sheet, 1, len(row)) or [None] * len(row)
            for ours, theirs, cell in zip(read, row, libreoffice[sheet][0], strict=False):
                theirs = datetime.combine(theirs, clock()) if type(theirs) is date else theirs
                # When LibreOffice converts to .ods, it saves TRUE as 1 with a format.
                theirs = int(theirs) if type(theirs) is bool and file.suffix == ".ods" else theirs
                if not is_same(ours, theirs) and not is_same(ours, held(cell)):
                    fault(f"{file}: {theirs!r:.50} is read as {ours!r:.50}")


def check_formulas() -> None:
    # None stands for a refusal.
    results = {"=2*5": 10, '="a"&"b"': "ab", '=""': "", "=1-1": 0, "=1/0": None, "=NA()": None}
    without, with_zeros = Path("without-results.xlsx"), Path("zeros.xlsx")
    book = openpyxl.Workbook()
    with xlsxwriter.Workbook(with_zeros) as other:
        sheet = other.add_worksheet("Sheet")
        for row, formula in enumerate(results):
            book.active.append(["x", formula])
            sheet.write_row(row, 0, ["x", formula])
    book.save(without)
    computed = [*convert("xlsx", without), *convert("ods", without)]
    for file in [without, with_zeros, *computed]:
        for line, (formula, result) in enumerate(results.items(), 1):
            ours = in_minidlt(file, "Sheet", line, 2)
            if ours != (["x", result] if file in computed and result is not None else None):
                fault(f"{file}: {formula} is read as {ours}")
    # Converting keeps the zeros, unless LibreOffice is set to compute them.
    for file in [*convert("xlsx", with_zeros), *convert("ods", with_zeros)]:
        done = minidlt("submit", *USER, "--check", file, "--rows", "1-1", "--names", "a,b")
        if '"b":10' not in done.stdout and "may not have been computed" not in done.stderr:
            fault(f"{file}: no word about the zeros: {done.stdout}")


def check_export() -> None:
    numbers = [*NUMBERS, *EXTREME, 0.1 + 0.2, 1e18, 10**18]
    # The spreadsheet would round these, or has no cell for them.
    as_texts = [2**53 + 1, -(2**63), 2**64 - 1, [1, "a"], {"a": None}]
    texts = [*TEXTS, "=1+1", "@x", "-5", "a\rb", "a\x07b", "_x0007_", "#N/A"]
    values = [*numbers, *texts, True, False, *as_texts]
    Path("in.jsonl").write_text("".join(json.dumps({"n": n, "a, b": one}) + "\n" for n, one in enumerate(values)))
    began = datetime.now(UTC).replace(tzinfo=None)
    for words in [
        ["submit", "--wait", "in.jsonl"],
        ["export", "records", "--format", "xlsx", "--columns", r"n,a\, b", "--out", "export.xlsx"],
        ["transactions", "--operation", "record", "--format", "xlsx", "--columns", r"n,a\, b", "--out", "found.xlsx"],
    ]:
        done = minidlt(*words, *USER)
        assert done.returncode == 0, done.stderr
    for file in [Path("export.xlsx"), Path("found.xlsx")]:
        libreoffice = [[held(cell) for cell in row[:10]] for row in in_libreoffice(file)["export"][: len(values) + 1]]
        # openpyxl leaves it to its caller to turn `_x0007_` into the character.
        other = [[unescape(one) if isinstance(one, str) else one for one in row] for row in in_openpyxl(file)["export"]]
        ours = [in_minidlt(file, "export", line + 1, 10) or [] for line in range(len(values) + 1)]
        for reader, [heading, *rows] in {"LibreOffice": libreoffice, "openpyxl": other, "minidlt": ours}.items():
            assert heading[8:] == ["n", "a, b"] and sorted(row[8] for row in rows) == list(range(len(values))), reader
            for row in rows:
                value, created = values[int(row[8])], moment(row[3]) if reader == "minidlt" else row[3]
                value = json.dumps(value, separators=(",", ":")) if value in as_texts else value
                if reader == "LibreOffice" and isinstance(value, str):
                    # OpenDocument has no such character.
                    value = value.replace("\x07", "")
                if not is_same(row[9], value) or abs(created - began) > timedelta(minutes=5):
                    fault(f"{file}: {reader} reads {value!r:.50} as {row[9]!r:.50}, created {created}")


def free_port() -> int:
    """The first of some free ports in a row."""
    while True:
        first = random.randrange(21_000, 32_000, 10)
        try:
            for port in range(first, first + 10):
                socket.create_server(("127.0.0.1", port)).close()
            return first
        except OSError:
            continue


def main() -> None:
    done = minidlt("init", "--nodes", "1", "--keys", "ed25519", "--dir", "net", "--base-port", str(free_port()))
    assert done.returncode == 0, done.stderr
    with subprocess.Popen(
        [PROGRAM, "start", "net/node0"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as node:
        try:
            end = time.monotonic() + 60
            while minidlt("status", *USER).returncode != 0:
                assert node.poll() is None and time.monotonic() < end, "the node does not answer"
                time.sleep(0.1)
            check_export()
        finally:
            node.terminate()
    check_types()
    check_formulas()
    for name, epoch in [("1900.xlsx", CALENDAR_WINDOWS_1900), ("1904.xlsx", CALENDAR_MAC_1904)]:
        written = write_formats(Path(name), epoch)
        for file in [written, *convert("xlsx", written), *convert("ods", written)]:
            check_formats(file, epoch == CALENDAR_MAC_1904, file != written)
    cells = 6 * sum(len(numbers_of(sort)) * len(formats) for sort, formats in FORMATS.items())
    print(f"{len(faults)} faults in {cells} cells with formats, and in types, formulas and exports")


# It warns of each date that it cannot express.
warnings.filterwarnings("ignore", module="openpyxl")
with tempfile.TemporaryDirectory() as directory, chdir(directory):
    main()
sys.exit(1 if faults else 0)
