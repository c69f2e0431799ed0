/** Writes a ZIP archive with the browser's own compression. */

/** Limit: larger files need Zip64, which some spreadsheets do not open. */
const MAX_BYTES = 2 ** 32 - 2;
/** The bytes around what is compressed in gzip. The last ones begin with its checksum. */
const GZIP = { head: 10, tail: 8 };
/** Version 2.0, no flags, deflated, on 1980-01-01. */
const METHOD = [20, 0, 8, 0, 33];

type Text = Iterable<string> | AsyncIterable<string>;

/** Names must be ASCII. A file's text is compressed as it comes. */
export async function zip(files: readonly (readonly [name: string, text: Text])[]): Promise<Blob> {
  const parts: BlobPart[] = [];
  const directory: BlobPart[] = [];
  let offset = 0;
  for (const [name, text] of files) {
    const { data, checksum, size } = await deflate(text);
    const facts = [...METHOD, ...halves(checksum), ...halves(data.size), ...halves(size), name.length, 0];
    const local = new Blob([words(0x4b50, 0x0403, ...facts), name, data]);
    parts.push(local);
    directory.push(words(0x4b50, 0x0201, 20, ...facts, 0, 0, 0, 0, 0, ...halves(offset)), name);
    offset += local.size;
  }
  const listed = new Blob(directory);
  const end = words(0x4b50, 0x0605, 0, 0, files.length, files.length, ...halves(listed.size), ...halves(offset), 0);
  return new Blob([...parts, listed, end]);
}

async function deflate(text: Text): Promise<{ data: Blob; checksum: number; size: number }> {
  const { readable, writable } = new CompressionStream("gzip");
  const writer = writable.getWriter();
  let size = 0;
  const write = async () => {
    for await (const piece of text) {
      const bytes = new TextEncoder().encode(piece);
      if ((size += bytes.length) > MAX_BYTES) throw new RangeError("The file would exceed 4 GB. Export fewer records.");
      await writer.write(bytes);
    }
    await writer.close();
  };
  const [gzip] = await Promise.all([new Response(readable).blob(), write()]);
  const checksum = new DataView(await gzip.slice(-GZIP.tail).arrayBuffer()).getUint32(0, true);
  return { data: gzip.slice(GZIP.head, -GZIP.tail), checksum, size };
}

function halves(number: number): readonly number[] {
  return [number & 0xffff, number >>> 16];
}

function words(...numbers: readonly number[]): BlobPart {
  return Uint8Array.from(numbers.flatMap((number) => [number & 0xff, number >>> 8]));
}
