// Encodes text as a QR code (ISO/IEC 18004): byte mode, error correction level M, versions 1 to 20.

// For each version: the number of blocks, and of check bytes in each block.
const BLOCKS = [1, 1, 1, 2, 2, 4, 4, 4, 5, 5, 5, 8, 9, 9, 10, 10, 11, 13, 14, 16];
const CHECK_BYTES = [10, 16, 26, 18, 24, 16, 18, 22, 22, 26, 30, 22, 22, 24, 24, 28, 28, 26, 26, 26];
/** @type {((x: number, y: number) => number)[]} a module is inverted where its mask gives 0 */
const MASKS = [
  (x, y) => (x + y) % 2,
  (x, y) => y % 2,
  (x) => x % 3,
  (x, y) => (x + y) % 3,
  (x, y) => (Math.floor(x / 3) + Math.floor(y / 2)) % 2,
  (x, y) => (x * y) % 2 + (x * y) % 3,
  (x, y) => ((x * y) % 2 + (x * y) % 3) % 2,
  (x, y) => ((x + y) % 2 + (x * y) % 3) % 2,
];
const FREE = -1;

/** @typedef {number[][]} Grid rows of modules: 1 is dark, 0 is light */

/** @param {number} n */
const range = (n) => [...Array(n).keys()];
/** @param {number} value @param {number} width */
const binary = (value, width) => value.toString(2).padStart(width, '0');

/** In GF(256). @param {number} a @param {number} b @returns {number} */
function times(a, b) {
  return b === 0 ? 0 : (b & 1 ? a : 0) ^ times(a & 0x80 ? (a << 1) ^ 0x11d : a << 1, b >> 1);
}

/** Reed-Solomon. @param {number[]} data @param {number} n */
function checkBytes(data, n) {
  let generator = [1];
  for (let i = 0, root = 1; i < n; i++, root = times(root, 2)) {
    generator = [...generator, 0].map((c, j, all) => c ^ times(all[j - 1] ?? 0, root));
  }
  const rest = [...data, ...Array(n).fill(0)];
  for (const i of data.keys()) {
    const factor = rest[i];
    generator.forEach((c, j) => { rest[i + j] ^= times(c, factor); });
  }
  return rest.slice(data.length);
}

/** The value, followed by its n BCH check bits. @param {number} value @param {number} generator @param {number} n */
function withCheckBits(value, generator, n) {
  let rest = value << n;
  while (rest >> n) rest ^= generator << (31 - Math.clz32(rest) - n);
  return (value << n) | rest;
}

/** Draws rings around a centre. @param {Grid} grid @param {number} x @param {number} y @param {number[]} colours from the inside */
function drawRings(grid, x, y, colours) {
  grid.forEach((line, row) => line.forEach((old, column) => {
    line[column] = colours[Math.max(Math.abs(column - x), Math.abs(row - y))] ?? old;
  }));
}

/** @param {Grid} grid @param {number} mask */
function drawFormat(grid, mask) {
  const size = grid.length;
  const bits = withCheckBits(mask, 0x537, 10) ^ 0x5412;
  const beside = [0, 1, 2, 3, 4, 5, 7, 8];
  for (const i of range(15)) {
    const bit = (bits >> i) & 1;
    if (i < 8) grid[beside[i]][8] = grid[8][size - 1 - i] = bit;
    else grid[8][beside[14 - i]] = grid[size - 15 + i][8] = bit;
  }
  grid[size - 8][8] = 1;
}

/** All that is not data. @param {number} version */
function patterns(version) {
  const size = 17 + 4 * version;
  /** @type {Grid} */
  const grid = range(size).map((y) => range(size).map((x) => (x === 6 || y === 6 ? (x + y + 1) % 2 : FREE)));
  for (const [x, y] of [[3, 3], [size - 4, 3], [3, size - 4]]) drawRings(grid, x, y, [1, 1, 0, 1, 0]);
  const gaps = Math.floor(version / 7) + 1;
  const step = 2 * Math.ceil((size - 13) / gaps / 2);
  const centres = version === 1 ? [] : [6, ...range(gaps).map((i) => size - 7 - i * step)];
  for (const x of centres) {
    for (const y of centres) {
      if (Math.min(x, y) > 6 || ![6, size - 7].includes(Math.max(x, y))) drawRings(grid, x, y, [1, 0, 1]);
    }
  }
  for (const i of range(version < 7 ? 0 : 18)) {
    const [a, b] = [Math.floor(i / 3), size - 11 + i % 3];
    grid[a][b] = grid[b][a] = (withCheckBits(version, 0x1f25, 12) >> i) & 1;
  }
  drawFormat(grid, 0);
  return grid;
}

/** The free modules in the order of the bits: up and down in pairs of columns, from the right. @param {Grid} grid */
function dataPlaces(grid) {
  const rows = range(grid.length);
  const columns = rows.filter((x) => x !== 6).reverse();
  return range(columns.length / 2)
    .flatMap((pair) => (pair % 2 ? rows : [...rows].reverse()).flatMap((y) => columns.slice(2 * pair, 2 * pair + 2).map((x) => [x, y])))
    .filter(([x, y]) => grid[y][x] === FREE);
}

/** Data and check bytes, interleaved; null if they do not fit. @param {Uint8Array} bytes @param {number} version @param {number} total */
function codewords(bytes, version, total) {
  const [blocks, checks] = [BLOCKS[version - 1], CHECK_BYTES[version - 1]];
  const room = total - blocks * checks;
  const lengthBytes = version < 10 ? 1 : 2;
  if (1 + lengthBytes + bytes.length > room) return null;
  const bits = `0100${binary(bytes.length, 8 * lengthBytes)}${[...bytes].map((b) => binary(b, 8)).join('')}0000`;
  const data = range(bits.length / 8).map((i) => parseInt(bits.slice(8 * i, 8 * i + 8), 2));
  data.push(...range(room - data.length).map((i) => (i % 2 ? 0x11 : 0xec)));
  const parts = range(blocks).map((i) => data.splice(0, Math.floor((room + i) / blocks)));
  /** @param {number[][]} lists */
  const interleave = (lists) => range(lists[blocks - 1].length).flatMap((i) => lists.flatMap((list) => list.slice(i, i + 1)));
  return [...interleave(parts), ...interleave(parts.map((part) => checkBytes(part, checks)))];
}

/** How hard the grid is to scan: long runs, squares of one colour, false finders, and too much of one colour. @param {Grid} grid */
function penalty(grid) {
  const lines = [...grid, ...range(grid.length).map((x) => grid.map((line) => line[x]))].map((line) => line.join('')).join(' ');
  const runs = (lines.match(/0{5,}|1{5,}/g) ?? []).reduce((sum, run) => sum + run.length - 2, 0);
  const finders = lines.match(/(?=10111010000|00001011101)/g)?.length ?? 0;
  const squares = grid.slice(1).flatMap((line, y) => line.slice(1).filter((m, x) => m === line[x] && m === grid[y][x] && m === grid[y][x + 1])).length;
  const dark = grid.flat().filter(Boolean).length / grid.length ** 2;
  return runs + 3 * squares + 40 * finders + 10 * Math.floor(Math.abs(dark - 0.5) * 20);
}

/** The code without its margin, or null for more than 666 bytes. @param {string} text @returns {Grid | null} */
export function qrCode(text) {
  const bytes = new TextEncoder().encode(text);
  for (let version = 1; version <= BLOCKS.length; version++) {
    const places = dataPlaces(patterns(version));
    const bits = codewords(bytes, version, places.length >> 3)?.map((b) => binary(b, 8)).join('');
    if (!bits) continue;
    const masked = MASKS.map((mask, number) => {
      const grid = patterns(version);
      drawFormat(grid, number);
      places.forEach(([x, y], i) => { grid[y][x] = Number(bits[i] ?? 0) ^ Number(mask(x, y) === 0); });
      return grid;
    });
    const penalties = masked.map(penalty);
    return masked[penalties.indexOf(Math.min(...penalties))];
  }
  return null;
}
