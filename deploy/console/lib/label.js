// The names of application passwords, tokens and webhooks, which the server stores in ASCII.

const LABEL_LENGTH_MAX = 32;

/** The letters that are more than a Latin letter with an accent, each followed by its Latin spelling. */
const SPELLINGS = new Map([
  'ßss æae œoe øo đd ðd þth łl ıi',
  'аa бb вv гg ґg дd еe єye жzh зz иi іi йy јj кk лl љlj мm нn њnj оo пp рr сs тt ђdj ћc уu фf хkh цts чch џdz шsh щshch ъ ыy ь эe юyu яya',
  'αa βv γg δd εe ζz ηi θth ιi κk λl μm νn ξx οo πp ρr σs ςs τt υy φf χch ψps ωo',
].flatMap((line) => line.split(' ')).map((pair) => [pair[0], pair.slice(1)]));

/** @param {string} words */
const spelled = (words) => words.toLowerCase().replace(/./gu, (letter) => SPELLINGS.get(letter) ?? letter);

/** "Office iPhone 15" becomes "office-iphone-15". The result is empty if no letter has a Latin spelling. @param {string} name */
export function labelOf(name) {
  const words = spelled(spelled(name).normalize('NFKD')).replace(/[\p{M}'’]/gu, '').match(/[a-z0-9]+/g) ?? [];
  return words.join('-').slice(0, LABEL_LENGTH_MAX).replace(/-$/, '');
}
