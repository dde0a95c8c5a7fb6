/* The names of the two settings of the kind SETTING_PUBLIC. Frontends may write only their own, and the operator's goes
 * before it. */
#pragma once

#define PUBLIC_BY_OPERATOR "operator"
#define PUBLIC_BY_FRONTENDS "frontends"
