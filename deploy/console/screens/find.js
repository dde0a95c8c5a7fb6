// Find a message: what became of mail from or to somebody, in plain words.
import { t } from '../lib/texts.js';
import { page } from '../lib/ui.js';
import { traceSearch } from './trace.js';

/** @param {import('../screens.js').View} view */
export default async function (view) {
  return page({ title: t('nav.find'), lead: t('find.lead') }, traceSearch(view));
}
