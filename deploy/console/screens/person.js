// A user's name and last login.
import { button } from '../lib/actions.js';
import { api, path } from '../lib/api.js';
import { formDialog } from '../lib/dialog.js';
import { h, text } from '../lib/dom.js';
import { field } from '../lib/form.js';
import { date } from '../lib/format.js';
import { t } from '../lib/texts.js';

/** @param {import('./mail.js').User} user @param {() => unknown} done */
export function nameButton({ user, name }, done) {
  return button(t('person.change_name'), () => formDialog({
    title: t('person.change_name'), submit: t('common.save'), message: t('person.name_saved'), done,
    save: (values) => api.put(path`/users/${user}/name`, { name: values.text('name') || null }),
  }, field('name', t('common.name'), { value: name ?? '', autocapitalize: 'words', dir: 'auto', maxlength: 255, hint: t('person.name_hint') })));
}

/** @param {{name: string | null}} user */
export const nameOf = ({ name }) => (name ? text(name) : t('person.no_name'));

/** Only the day, since the time may be hours behind. @param {{last_login: number | null}} user */
export function lastLogin({ last_login }) {
  return last_login ? h('time', { datetime: new Date(last_login * 1000).toISOString() }, date(last_login)) : h('span', { class: 'muted' }, t('person.no_login'));
}
