set(LINK pb_ldap)
