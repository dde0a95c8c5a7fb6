// A decoder that is not ours reads what the console's encoder draws, at every length at which its version changes.
// Covers: deploy/console/lib
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { require, ROOT } from './packages.js';

// By its path, node 18 would not take the file for a module.
const { qrCode } = await import(`data:text/javascript;base64,${readFileSync(`${ROOT}/deploy/console/lib/qr.js`, 'base64')}`);
const decode = require('jsqr');
const [SCALE, MARGIN] = [3, 4];
// The bytes that each version holds at level M (ISO/IEC 18004, table 7).
const CAPACITIES = [14, 26, 42, 62, 84, 106, 122, 152, 180, 213, 251, 287, 331, 362, 412, 450, 504, 560, 624, 666];

function read(grid) {
  const width = (grid.length + 2 * MARGIN) * SCALE;
  const module = (pixel) => Math.floor(pixel / SCALE) - MARGIN;
  const pixels = new Uint8ClampedArray(width * width * 4).map((_, i) => (grid[module((i >> 2) / width)]?.[module((i >> 2) % width)] ? 0 : 255));
  return decode(pixels, width, width, { inversionAttempts: 'dontInvert' });
}

const sample = (length) => 'otpauth://totp/Pillarbox:info%40example.org?secret=JBSWY3DPEHPK3PXP&'.repeat(11).slice(0, length);

CAPACITIES.forEach((capacity, i) => {
  for (const length of [(CAPACITIES[i - 1] ?? 0) + 1, capacity]) {
    const found = read(qrCode(sample(length)));
    assert.deepEqual([found?.data, found?.version], [sample(length), i + 1]);
  }
});
assert.equal(read(qrCode('büro@例え.example')).data, 'büro@例え.example');
assert.equal(qrCode(sample(667)), null);
console.log('all codes were read');
