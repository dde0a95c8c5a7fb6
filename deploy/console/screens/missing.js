// Missing mail: what became of the user's own mail.
import { myAddress } from '../lib/session.js';
import { t } from '../lib/texts.js';
import { page } from '../lib/ui.js';
import { traceSearch } from './trace.js';

/** @param {import('../screens.js').View} view */
export default async function (view) {
  return page({ title: t('nav.missing'), lead: t('find.own_lead') }, traceSearch(view, myAddress()));
}
